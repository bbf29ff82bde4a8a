# Every command of the project; `make help` lists them.

PYTHON ?= python3
PG_CONFIG ?= pg_config
VENV := .venv
PY := $(VENV)/bin/python
SPARK_TESTS ?= spark
# So many processes of tests work beside each other, each with a server of its own; yours has one.
TEST_PROCESSES ?= $(if $(PGBATON_DSN),0,2)
EXTVERSION := $(shell sed -n "s/^default_version = '\(.*\)'/\1/p" sql/pgbaton.control)

# One line for each step and at the end of the long targets: how long they took.
timed = start=$$(date +%s); $(2); status=$$?; \
	echo "make $(1): $$(( $$(date +%s) - start )) s"; exit $$status

comma := ,

.DEFAULT_GOAL := help
.DELETE_ON_ERROR:
.NOTPARALLEL:
.PHONY: help build install lint fmt sync test test-sql test-majors test-python test-spark proof prove coverage check \
	demo demo-smoke example-webhooks db bench bench-peers bench-spark dist dist-release docs freeze tools profiler clean

help: ## list the targets
	@sed -n 's/^\([a-z-]*\):.*## \(.*\)/\1\t\2/p' $(MAKEFILE_LIST) | expand -t 18

build: ## make install.sql and the extension files in build/
	@$(PYTHON) python/pgbaton/_assemble.py build

install: build ## install the extension files into the server of PG_CONFIG (PGXS)
	@command -v $(PG_CONFIG) >/dev/null || { echo "make install needs pg_config: install" \
		"postgresql-client or set PG_CONFIG" >&2; exit 1; }
	@$(MAKE) --no-print-directory -f sql/pgxs.mk install \
		PG_CONFIG=$(PG_CONFIG) EXTVERSION=$(EXTVERSION)

lint: $(VENV)/.dev ## check style and types; changes nothing
	@! grep -rniE 'create( or replace)? (function|procedure)' migrations --include='*.sql' \
		|| { echo "a migration must not create a function" >&2; exit 1; }
	$(VENV)/bin/sqlfluff lint --processes 0 sql functions migrations
	$(PY) .ci/spot.py
	$(PY) .ci/sql_text.py
	$(VENV)/bin/ruff check .
	$(VENV)/bin/ruff format --check .
	$(PY) python/make_sync.py --check
	$(PY) python/docs/states.py --check
	$(VENV)/bin/mypy

fmt: $(VENV)/.dev ## format Python and the SQL outside function bodies
	$(VENV)/bin/ruff check --fix .
	$(VENV)/bin/ruff format .
	$(VENV)/bin/sqlfluff fix --processes 0 sql functions migrations

sync: $(VENV)/.dev ## write the client without async from the one with it
	$(PY) python/make_sync.py

# Programs first: who lacks one hears it at once.
test: tools ## run test-sql and test-python
	@$(call timed,test,$(MAKE) --no-print-directory test-sql test-python)

test-sql: $(VENV)/.dev build ## run the pgTAP files on every PostgreSQL found here
	@$(call timed,test-sql,$(PY) pgtap/run.py)

# Debian and the wheel of a server have the oldest and the newest that pgbaton supports.
test-majors: $(VENV)/.dev build build/postgresql-16 build/postgresql-17 ## the pgTAP files on those in between
	@$(call timed,test-majors,$(PY) pgtap/run.py $(addprefix --bindir $(CURDIR)/build/postgresql-,16/bin 17/bin))

coverage: $(VENV)/.dev build profiler ## statement coverage of the PL/pgSQL functions
	@$(call timed,coverage,$(PY) pgtap/coverage.py)

test-python: tools $(VENV)/.dev build/node build/axe ## run pytest without the Spark tests
	@$(call timed,test-python,$(PY) -m pytest -m "not spark and not proof" --ignore=python/tests/spark \
		-n $(TEST_PROCESSES) --dist loadfile --junitxml=build/junit-python.xml)

test-spark: $(VENV)/.dev $(VENV)/.demo $(if $(findstring not proof,$(SPARK_TESTS)),,$(VENV)/spark.jsa) ## run the Spark tests
	@$(call timed,test-spark,$(PY) -m pytest python/tests/spark -m "$(SPARK_TESTS)" \
		-n $(TEST_PROCESSES) --dist loadfile --no-loadscope-reorder --junitxml=build/junit-spark.xml)

proof: ## run every test but Spark's, and coverage, and sum it up (about two hours)
	@$(call timed,proof,$(MAKE) --no-print-directory prove coverage test-majors && $(PY) python/tests/proof.py)

prove: $(VENV)/.dev build tools build/node build/axe
	rm -rf build/proof
	PGBATON_PROOF=1 $(PY) -m pytest -m "not spark" --ignore=python/tests/spark \
		-n $(TEST_PROCESSES) --dist loadfile --no-loadscope-reorder --junitxml=build/junit-proof.xml

# The long ones of Spark are left out, as the marker proof says.
check: SPARK_TESTS := spark and not proof
check: ## everything CI runs: lint build test test-spark demo-smoke
	@$(call timed,check,$(MAKE) --no-print-directory lint build test test-spark demo-smoke \
		SPARK_TESTS="$(SPARK_TESTS)")

demo: $(VENV)/.demo ## push 336,776 flights through Spark and the queue, in order per aircraft
	@$(call timed,demo,$(VENV)/bin/pgbaton demo --out build/demo)

demo-smoke: $(VENV)/.demo ## the demo on 10,000 flights
	$(VENV)/bin/pgbaton demo --sample 10000 --out build/demo

example-webhooks: $(VENV)/.embedded ## deliver webhooks in order to receivers that fail
	$(PY) examples/ordered_webhooks.py

db: $(VENV)/.embedded ## start the embedded database with this build in it, print its DSN
	@$(VENV)/bin/pgbaton db start

bench: $(VENV)/.bench ## measure, one JSON line per workload
	$(PY) bench/run.py

bench-peers: $(VENV)/.bench build/peers ## measure beside other queues, print tables (about 30 minutes)
	$(PY) bench/peers.py $(BENCH_ARGS)

bench-spark: $(VENV)/.demo ## measure what Spark writes and reads beside plain JDBC, print a table
	$(PY) bench/spark.py

docs: $(VENV)/.docs ## write docs/reference.md and docs/cli.md anew, build the site in build/site
	$(PY) python/docs/reference.py
	$(PY) python/docs/cli.py
	$(PY) python/docs/states.py
	$(PY) python/docs/tables_picture.py
	$(PY) python/docs/idea_picture.py
	NO_MKDOCS_2_WARNING=1 $(PY) -m mkdocs build --quiet --strict

dist: $(VENV)/.dev ## make wheel, sdist and the archive for PGXN in dist/, and look at them
	$(PY) python/dist.py

dist-release: $(VENV)/.dev ## the same for a release: refuses what is unfinished (docs/release.md)
	$(PY) python/dist.py --release

freeze: ## keep this state as the release it becomes, for the upgrade tests
	@$(PYTHON) migrations/freeze.py

clean: ## remove everything that was built; stop the embedded database, keep its data
	@if [ -x $(VENV)/bin/pgbaton ] && [ -z "$$PGBATON_DSN" ]; then $(VENV)/bin/pgbaton db stop; fi
	rm -rf build dist $(VENV) .mypy_cache .pytest_cache .ruff_cache .hypothesis

include .ci/setup.mk
