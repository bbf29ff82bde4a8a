# The site: make docs builds it into build/site, without a network.
site_name: pgbaton
site_description: A job queue inside PostgreSQL, for work that must stay in order per entity
docs_dir: docs
site_dir: build/site
use_directory_urls: false
not_in_nav: license.md
hooks: [python/docs/site_pages.py]
theme:
  name: material
  font: false
  features: [content.code.copy, navigation.indexes, navigation.sections, navigation.top, toc.follow]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      primary: teal
      toggle: { icon: material/weather-night, name: Dark }
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      primary: teal
      toggle: { icon: material/weather-sunny, name: Light }
extra:
  generator: false
extra_css: [site.css]
plugins:
  - search
markdown_extensions:
  - attr_list
  - pymdownx.highlight: { pygments_lang_class: true }
  - pymdownx.superfences
  - tables
  - toc: { permalink: true, toc_depth: 3 }
validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn
nav:
  - Home: index.md
  - Getting started:
      - installation.md
      - quickstart.md
      - concepts.md
      - tutorial.md
      - webhooks.md
      - comparison.md
      - migrating.md
  - Python:
      - python.md
      - tasks.md
      - task-arguments.md
      - worker.md
      - hooks.md
      - codecs.md
      - streams.md
      - custom-workers.md
      - testing.md
  - Features:
      - policies.md
      - retries.md
      - schedules.md
      - results.md
      - deduplication.md
      - workflows.md
      - limits.md
      - key-batches.md
      - recipes.md
  - Spark:
      - Quick start: spark-quickstart.md
      - Enqueueing: spark.md
      - spark-process.md
      - spark-values.md
      - spark-data-source.md
      - spark-streams.md
      - spark-claims.md
      - spark-runs.md
      - spark-jdbc.md
      - spark-clusters.md
  - Integrations:
      - django.md
      - fastapi.md
      - flask.md
      - sqlalchemy.md
      - http.md
      - languages.md
  - Production:
      - operations.md
      - deployment.md
      - roles.md
      - maintenance.md
      - backups.md
      - upgrading.md
      - tuning.md
      - scale.md
  - Monitoring:
      - troubleshooting.md
      - dashboard.md
      - operator-tasks.md
      - finding-jobs.md
      - health.md
      - metrics.md
      - observability.md
  - Reference:
      - SQL functions: reference.md
      - cli.md
      - python-reference.md
      - python-results.md
      - protocol.md
      - states.md
      - errors.md
      - size-limits.md
      - glossary.md
  - Design:
      - guarantees.md
      - performance.md
      - longevity.md
      - design-notes.md
  - Project:
      - Architecture: architecture.md
      - Contributing: contributing.md
      - Supported versions: support.md
      - Dependencies: dependencies.md
      - Releasing: release.md
      - Security: security.md
      - Code of conduct: conduct.md
  - Changes: changelog.md
