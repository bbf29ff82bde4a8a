# PostgreSQL with pgbaton in it, and its maintenance, to try them on one machine:
#
#   make dist && docker compose up --build
#   PGPASSWORD=postgres psql postgresql://postgres@localhost:5433/postgres
#
# Checked (yamllint and a test), not run: our tests have no container engine. The password is for your own machine
# only, and the server is published on loopback only.
---
name: pgbaton

x-pgbaton: &pgbaton
  image: pgbaton
  environment:
    PGBATON_DSN: postgresql://postgres:postgres@database/postgres

services:
  database:
    image: postgres:18
    environment:
      POSTGRES_PASSWORD: postgres
    ports:
      - 127.0.0.1:5433:5432
    volumes:
      - data:/var/lib/postgresql
    healthcheck:
      # Over TCP: the server that initdb starts for itself listens on a socket only.
      test: [CMD, pg_isready, --host, 127.0.0.1, --username, postgres]
      interval: 1s
      retries: 60

  install:
    <<: *pgbaton
    # Only here: two builds of one tag collide.
    build:
      context: .
      dockerfile: Containerfile
    command: [install, --upgrade]
    depends_on:
      database:
        condition: service_healthy

  maintenance:
    <<: *pgbaton
    pull_policy: never
    command: [maintain, --every, "60"]
    depends_on:
      install:
        condition: service_completed_successfully
    restart: unless-stopped

volumes:
  data:
