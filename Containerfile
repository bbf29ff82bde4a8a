# The command pgbaton with its gateway and workers. It has no database in it: give it the DSN of one.
#
#   make dist && docker build -t pgbaton -f Containerfile .
#   docker run --rm -e PGBATON_DSN=postgresql://... pgbaton install
#   docker run --rm -e PGBATON_DSN=postgresql://... pgbaton maintain --every 60
#
# The gateway listens beyond loopback only with tokens (docs/http.md): serve --host 0.0.0.0 --tokens /tokens.toml
#
# This file is checked (hadolint and a test), not built: our tests have no container engine.
FROM python:3.15-slim

COPY dist/*.whl /tmp/
# What it needs is bounded by the wheel.
# hadolint ignore=DL3013
RUN wheel=$(ls /tmp/pgbaton-*.whl) \
    && pip install --no-cache-dir "${wheel}[http,metrics,otel]" \
    && rm /tmp/pgbaton-*.whl \
    && useradd --create-home --uid 10001 pgbaton

USER 10001
WORKDIR /home/pgbaton
ENTRYPOINT ["pgbaton"]
CMD ["--help"]
