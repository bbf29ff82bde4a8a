# The site: make docs builds it into build/site, without a network.
site_name: pgbaton
site_description: A job queue inside PostgreSQL, for work that must stay in order per entity
docs_dir: docs
site_dir: build/site
use_directory_urls: false
# Pages for contributors are built, so that links to them work, but are not part of the manual.
not_in_nav: |
  architecture.md
  conduct.md
  contributing.md
  dependencies.md
  design-notes.md
  license.md
  release.md
  security.md
hooks: [python/docs/site_pages.py]
theme:
  name: material
  font: false
  features: [content.code.copy, navigation.footer, navigation.top, toc.follow]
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
  - admonition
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
  - Start:
      - installation.md
      - quickstart.md
      - concepts.md
      - defaults.md
      - application.md
      - tutorial.md
  - Guides:
      - ordering.md
      - tasks.md
      - worker.md
      - retries.md
      - delays.md
      - priorities.md
      - pausing.md
      - long-jobs.md
      - batches.md
      - schedules.md
      - deduplication.md
      - expiry.md
      - workflows.md
      - limits.md
      - tenants.md
      - testing.md
      - webhooks.md
      - recipes.md
  - Spark:
      - Quick start: spark-quickstart.md
      - Mapping a DataFrame: spark-map.md
      - Calling a language model: spark-models.md
      - Enqueueing and results: spark.md
      - Processing: spark-process.md
      - Streams: spark-streams.md
      - Airflow and pipelines: spark-orchestration.md
      - Clusters: spark-clusters.md
  - Integrations:
      - python.md
      - django.md
      - sqlalchemy.md
      - http.md
      - languages.md
      - protocol.md
  - Production:
      - troubleshooting.md
      - operations.md
      - deployment.md
      - roles.md
      - maintenance.md
      - upgrading.md
      - backups.md
      - scale.md
      - alerting.md
      - dashboard.md
      - finding-jobs.md
  - Reference:
      - reference.md
      - python-reference.md
      - cli.md
      - alternatives.md
      - states.md
      - errors.md
      - codecs.md
      - job-actions.md
      - job-details.md
      - worker-details.md
      - database-details.md
      - monitoring.md
      - diagnosis.md
      - logging.md
      - spark-details.md
      - spark-workers.md
      - spark-data-source.md
  - Background:
      - guarantees.md
      - guarantee-details.md
      - transactions.md
      - performance.md
      - comparison.md
  - Changelog: changelog.md
