# Installs what the targets of the Makefile need: Python packages and programs (docs/dependencies.md).
# All output goes to stderr, because `make -s db` prints the DSN to stdout.

.PHONY: lock oldest-pyspark test-lowest test-pythons

LOCK := .ci/constraints.txt
# build/bin holds the programs that `tools` got without root.
export PATH := $(PATH):/usr/sbin:$(CURDIR)/build/bin

# The locked pip resolves about twice as fast as the one that Python 3.11 brings.
$(PY):
	@$(PYTHON) -c 'import sys; sys.exit(sys.version_info < (3, 11))' \
		|| { echo "pgbaton needs Python 3.11 or newer: set PYTHON" >&2; exit 1; }
	@$(PYTHON) -c 'import ensurepip' 2>/dev/null || { \
		if [ "$$(id -u)" = 0 ]; then apt-get update -qq && apt-get install -qqy python3-venv >/dev/null; \
		else echo "python3-venv is missing: run apt-get install python3-venv as root" >&2; exit 1; fi; }
	@$(PYTHON) -m venv $(VENV) >&2
	@$(pip) --upgrade pip >&2

# Unlike --constraint, the variables also apply where pip builds a package.
locked = PIP_CONSTRAINT="$(LOCK) $$PIP_CONSTRAINT" PIP_BUILD_CONSTRAINT=$(LOCK) PIP_DISABLE_PIP_VERSION_CHECK=1
# -qq hides warnings about pip's indexes, but no errors.
pip = $(locked) $(PY) -m pip install -qq --no-input
# pip compiles on one core. As with pip, a file that does not compile is no error.
compile = { $(PY) -W ignore -m compileall -qq -j0 $(VENV)/lib || true; }
pip_install = { echo "installing Python packages into $(VENV): $(1)"; \
	$(call timed,packages of $(1),$(pip) --no-compile -e '.$(2)' && $(compile)); } >&2
programs = $(locked) $(PY) .ci/programs.py

# Programs that tests run. It names those that it cannot get, and succeeds.
tools: $(VENV)/.embedded
	@$(programs) tools

# A server that counts the statements of functions.
profiler:
	@ls /usr/lib/postgresql/*/lib/plpgsql_check.so >/dev/null 2>&1 || { \
		packages="postgresql-15 postgresql-15-plpgsql-check"; \
		[ "$$(id -u)" = 0 ] || { echo "coverage needs apt-get install $$packages as root" >&2; exit 1; }; \
		echo "installing $$packages" >&2; apt-get update -qq && \
		DEBIAN_FRONTEND=noninteractive apt-get install -qqy --no-install-recommends $$packages >/dev/null; }

# Separate steps, so that only the targets that use Spark wait for it.
$(VENV)/.embedded: $(PY) pyproject.toml $(LOCK)
	@$(call pip_install,pgbaton)
	@$(programs) postgresql
	@touch $@

# The extra `embedded` is installed because it has tests of its own.
$(VENV)/.dev: $(VENV)/.embedded
	@$(call pip_install,dev,[embedded$(comma)dev])
	@$(programs) postgresql-newest
	@touch $@

$(VENV)/.docs: $(VENV)/.embedded
	@$(call pip_install,docs,[docs])
	@touch $@

$(VENV)/.bench: $(VENV)/.dev
	@$(call pip_install,bench,[bench])
	@touch $@

$(VENV)/.demo: $(VENV)/.embedded
	@$(call pip_install,demo,[demo-base])
	@$(programs) java
	@touch $@

# The driver of the Node examples, the accessibility checker, the JavaScript linter, and the queues of bench-peers.
# The last declare Node 22 and run on Node 20.
NPM_OPTIONS := --no-audit --no-fund --ignore-scripts --engine-strict=false --loglevel=error
build/node build/axe build/biome build/peers: build/%: .ci/npm/%/package-lock.json
	@command -v npm >/dev/null || { echo "no $@: npm is missing" >&2; exit 0; }; \
	mkdir -p $@ && cp $(<D)/package*.json $@ && (cd $@ && npm ci $(NPM_OPTIONS) >/dev/null) && touch $@ \
		|| { rm -rf $@; exit 1; }

# Writing it costs what ten JVMs save by it, and the long tests start about thirty.
$(VENV)/spark.jsa: $(VENV)/.dev $(VENV)/.demo python/tests/spark/class_archive.py
	@rm -f $@
	@echo "once: an archive of Spark's classes, so that the JVMs of the tests start faster"
	@$(PY) python/tests/spark/class_archive.py $(abspath $@)

# Older versions of PySpark, outside the lock; each uses the other packages of the environment.
$(VENV)/pyspark-%: | $(PY)
	@rm -rf $@.partial
	@PIP_DISABLE_PIP_VERSION_CHECK=1 $(PY) -m pip install -qq --no-input --no-deps --no-compile \
		--target $@.partial pyspark==$* >&2
	@mv $@.partial $@

oldest-pyspark: $(VENV)/pyspark-$(firstword $(OLDER_PYSPARKS))

build/postgresql-%: | $(VENV)/.embedded
	@$(programs) $(@F) $@

UPGRADE ?= --upgrade
uv_compile = $(VENV)/bin/uv pip compile --quiet --no-header --no-annotate

lock: $(PY) ### refresh the locked Python and npm versions; UPGRADE= keeps those that still fit
	@$(pip) uv
	$(uv_compile) pyproject.toml --all-extras --group build --universal --python-version 3.11 $(UPGRADE) -o $(LOCK)
	for folder in .ci/npm/*; do (cd $$folder && npm $(if $(filter --upgrade,$(UPGRADE)),update,install) \
		--package-lock-only --omit-lockfile-registry-resolved $(NPM_OPTIONS) >/dev/null) || exit 1; done

# The tests that use each dependency most.
LOWEST_TESTS ?= client/test_client.py client/test_async_client.py cli/test_commands.py cli/test_metrics.py cli/test_top.py \
	gateway/test_events.py gateway/test_streams.py gateway/test_bad_requests.py gateway/test_slow_clients.py \
	gateway/test_access.py worker/test_codecs.py worker/test_listener.py worker/test_tasks_docs.py \
	worker/test_tracing.py apps/test_django_tasks.py spark/test_demo.py
LOWEST_TOOLS := attrs httpx hypothesis playwright promql-parser psutil pydantic pytest \
	pytest-timeout pytest-xdist pyyaml structlog

test-lowest: tools $(VENV)/.dev ### run a focused set of tests with the lowest versions that pgbaton allows
	@$(pip) uv
	$(VENV)/bin/uv venv --quiet --clear --python $(PY) build/lowest
	$(VENV)/bin/uv pip install --quiet --python build/lowest --resolution lowest-direct -r pyproject.toml \
		--extra demo --extra django --extra otel --extra reload --group lowest -e . \
		$$(grep -o $(LOWEST_TOOLS:%=-e '^%==[^ ]*') $(LOCK))
	build/lowest/bin/python -m pytest -m "not proof" -W ignore::DeprecationWarning $(addprefix python/tests/,$(LOWEST_TESTS))

PYTHONS ?= 3.11 3.12 3.13 3.14
CONDA ?= $(firstword $(foreach name,micromamba mamba conda,$(shell command -v $(name))))
# The tests that depend most on the interpreter. From 3.12 on they run with Django 6.
PYTHONS_TESTS ?= client/test_async_client.py client/test_dsn.py install/test_portability.py worker/test_log_text.py cli/test_files.py \
	worker/test_handlers.py worker/test_tasks.py worker/test_round_trip.py worker/test_tracing.py \
	apps/test_django_tasks.py apps/test_django_worker.py apps/test_django_contract.py
PYTHONS_TOOLS := attrs click hypothesis opentelemetry-sdk psutil pydantic pytest pytest-timeout sqlalchemy
# On 3.14 Hypothesis warns about its own random generator.
PYTHONS_FLAGS := -m "not proof" -W 'ignore:It looks like `register_random`'

test-pythons: $(VENV)/.embedded $(PYTHONS:%=build/python-%/.ready) ### run a focused set of tests on Python 3.11 to 3.14
	@status=0; for version in $(PYTHONS); do echo "Python $$version"; build/python-$$version/bin/python -m pytest -q \
		$(PYTHONS_FLAGS) $(TEST_FLAGS) $(addprefix python/tests/,$(PYTHONS_TESTS)) || status=1; done; exit $$status

build/python-%/.ready: pyproject.toml $(LOCK)
	@if [ -x $(@D)/bin/python ]; then :; \
	elif python$* -c 'import ensurepip' 2>/dev/null; then python$* -m venv $(@D); \
	elif [ -n "$(CONDA)" ]; then $(CONDA) create --quiet --yes --prefix $(abspath $(@D)) \
		--override-channels --channel conda-forge python=$* pip; \
	else echo "install python$*, or micromamba to get it from conda-forge"; exit 1; fi >&2
	@$(locked) $(@D)/bin/python -m pip install -qq --no-input --no-compile -e '.[django,http,otel]' $(PYTHONS_TOOLS) >&2
	@touch $@
