# `make proof` and its parts. Each part can run alone, and proof.sh records the state in which it passed.

# $(call slices,NAME,2) is NAME-1of2 NAME-2of2: parts that share the cases of NAME. Raise the count when one nears an hour.
slices = $(foreach n,$(shell seq $(2)),$(1)-$(n)of$(2))
PAIRS_SNAPSHOTS := $(call slices,proof-pairs-snapshots,2)
PAIRS_WAITS := $(call slices,proof-pairs-waits,2)
RACES := $(call slices,proof-races,4)
FLAT := $(call slices,proof-flat,2)
HISTORIES := $(call slices,proof-histories,4)
WORKERS := $(call slices,proof-workers,2)
REST := $(call slices,proof-rest,2)
SPARK := $(call slices,proof-spark,3)
PROOF_PARTS := proof-lint proof-sql proof-majors $(PAIRS_SNAPSHOTS) $(PAIRS_WAITS) $(RACES) proof-pitfalls $(FLAT) \
	$(HISTORIES) $(WORKERS) proof-dashboard proof-upgrades proof-tooling $(REST) $(SPARK) proof-oldest-spark \
	proof-coverage
.PHONY: proof prove proof-pairs proof-pairs-snapshots proof-pairs-waits proof-races proof-flat proof-histories \
	proof-workers proof-rest proof-spark proof-flat-maintenance proof-summary $(PROOF_PARTS)

# A part whose tests could not all run has not passed.
$(PROOF_PARTS) proof-summary: export TEST_FLAGS := --no-skips $(TEST_FLAGS)

# One process per core, so that the long tests do not use up each other's time limits.
PROOF_PROCESSES ?= $(if $(filter 0,$(TEST_PROCESSES)),0,$(shell n=$$(nproc); echo $$((n < 8 ? n : 8))))
PROOF_NEEDS := $(VENV)/.dev build tools build/node build/axe
part = .ci/proof.sh run $@
results = .proof/$@
slice = $(addprefix --slice=,$*)
proof_pytest = env PGBATON_PROOF=1 $(PYTEST) -n $(PROOF_PROCESSES)
pytest_part = $(part) $(proof_pytest) $(slice) --junitxml=$(results)/junit.xml
in_tests = $(addprefix python/tests/,$(1))
without = $(addprefix --ignore=python/tests/,$(1))

PAIRS_FILES := $(patsubst python/tests/%,%,$(wildcard python/tests/matrices/test_all_pairs_*.py))
FLAT_FILE := plans/test_cost_under_old_snapshot.py
RACE_FOLDERS := matrices queue
HISTORY_FOLDERS := faults history properties

proof: ### run the parts below that have not passed on this code, and sum up (takes hours)
	@$(call timed,proof,$(MAKE) --no-print-directory --keep-going $(PROOF_PARTS) proof-summary)

proof-lint: $(VENV)/.dev ### sqlfluff on all SQL; `make lint` gives it only what changed since the last release
	@$(part) $(VENV)/bin/sqlfluff lint --processes 0 $(LINTED_SQL)

proof-sql: profiler $(VENV)/.dev build pgtap ### every pgTAP file, unsampled, on each installed PostgreSQL
	@$(part) $(PY) pgtap/run.py $(TEST_FLAGS) --output $(results)

proof-majors: $(MAJORS_NEEDS) ### the same on PostgreSQL 16 and 17
	@$(part) $(PY) pgtap/run.py $(MAJORS_FLAGS) --output $(results)

proof-pairs: proof-pairs-snapshots proof-pairs-waits

proof-pairs-snapshots: $(PAIRS_SNAPSHOTS) ### all pairs of writing calls, the second on an older snapshot
$(PAIRS_SNAPSHOTS): proof-pairs-snapshots-%: $(PROOF_NEEDS)
	@$(pytest_part) python/tests/matrices/test_all_pairs_snapshots.py --dist=load

proof-pairs-waits: $(PAIRS_WAITS) ### all pairs of writing calls, the second before the first commits
$(PAIRS_WAITS): proof-pairs-waits-%: $(PROOF_NEEDS)
	@$(pytest_part) python/tests/matrices/test_all_pairs_waits.py --dist=load

proof-races: $(RACES) ### races and the other matrices
$(RACES): proof-races-%: $(PROOF_NEEDS)
	@$(pytest_part) $(call in_tests,$(RACE_FOLDERS)) $(call without,$(PAIRS_FILES))

proof-pitfalls: $(PROOF_NEEDS) ### plans on large tables
	@$(pytest_part) python/tests/plans $(call without,$(FLAT_FILE))

# Each case has its own database, so the cases of this one file can be distributed.
proof-flat: $(FLAT) ### the cost of calls under an old snapshot
$(FLAT): proof-flat-%: $(PROOF_NEEDS)
	@$(pytest_part) $(call in_tests,$(FLAT_FILE)) --dist=load

proof-flat-maintenance: $(PROOF_NEEDS) ### only the maintenance case of proof-flat; not recorded
	@$(call timed,$@,$(proof_pytest) $(call in_tests,$(FLAT_FILE)) -k maintenance)

proof-histories: $(HISTORIES) ### crashes, random histories and planted faults
$(HISTORIES): proof-histories-%: $(PROOF_NEEDS)
	@$(pytest_part) $(call in_tests,$(HISTORY_FOLDERS))

# One process runs the cases of the matrix side by side.
proof-workers: $(WORKERS) ### every mode of the worker against stalls, outages, kills, pauses and deployments
$(WORKERS): proof-workers-%: $(PROOF_NEEDS)
	@$(pytest_part) python/tests/worker_matrix

proof-dashboard: $(PROOF_NEEDS) ### the dashboard in a browser
	@$(pytest_part) python/tests/gateway/dashboard

proof-upgrades: $(PROOF_NEEDS) ### upgrades from every release
	@$(pytest_part) python/tests/upgrade

proof-tooling: $(PROOF_NEEDS) ### the test runners, the linters and the benchmarks
	@$(pytest_part) python/tests/tooling

proof-rest: $(REST) ### every pytest case that no other part has
$(REST): proof-rest-%: $(PROOF_NEEDS)
	@$(pytest_part) python/tests $(call without,$(RACE_FOLDERS) plans $(HISTORY_FOLDERS) worker_matrix \
		gateway/dashboard upgrade tooling spark)

proof-spark: $(SPARK) ### the tests of `make test-spark`
$(SPARK): PROOF_PROCESSES = $(SPARK_PROCESSES)
$(SPARK): proof-spark-%: $(PROOF_NEEDS) $(VENV)/.demo $(LONG_SPARK_NEEDS)
	@$(pytest_part) python/tests/spark

proof-oldest-spark: $(VENV)/.dev $(VENV)/.demo oldest-pyspark ### the short Spark suite on PySpark 4.0
	@$(part) env $(call on_pyspark,$(firstword $(OLDER_PYSPARKS))) --junitxml=$(results)/junit.xml

proof-coverage: profiler $(VENV)/.dev build pgtap ### statement coverage
	@$(part) $(PY) pgtap/coverage.py

proof-summary: ### name the parts that are missing or stale, and count the tests of the others
	@.ci/proof.sh summary $(PROOF_PARTS)

# All pytest parts except Spark's in one run, which is not recorded.
prove: $(PROOF_NEEDS)
	@$(call timed,$@,$(proof_pytest) $(call without,spark))
