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
  - mkdocstrings:
      handlers:
        python:
          paths: [python]
          inventories: []
          options:
            docstring_style: google
            docstring_options: { warn_missing_types: false, warn_unknown_params: false }
            filters: ["!^_"]
            heading_level: 2
            inherited_members: true
            members_order: source
            separate_signature: true
            show_root_heading: true
            show_root_full_path: false
            show_bases: false
            show_labels: false
            show_source: false
            show_symbol_type_heading: false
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
  - Tutorial: tutorial.md
  - Guides:
      - Ordered webhooks: webhooks.md
      - Python: python.md
      - Tasks: tasks.md
      - Workers: worker.md
      - Workflows: workflows.md
      - Limits: limits.md
      - Key batches: key-batches.md
      - Hooks: hooks.md
      - Django: django.md
      - FastAPI: fastapi.md
      - Flask: flask.md
      - SQLAlchemy: sqlalchemy.md
      - Testing an application: testing.md
      - Spark: spark.md
      - HTTP: http.md
      - Other languages: languages.md
      - Beyond one server: scale.md
      - Metrics: metrics.md
  - Operations:
      - Install, upgrade, back up: operations.md
      - Upgrading: upgrading.md
      - At 3 a.m.: troubleshooting.md
      - Operator tasks: operator-tasks.md
  - Reference:
      - SQL functions: reference.md
      - Command line: cli.md
      - Python: python-reference.md
      - Python, results and errors: python-results.md
      - States of a job: states.md
      - Errors: errors.md
      - Glossary: glossary.md
  - Background:
      - Guarantees: guarantees.md
      - Performance: performance.md
      - Beside other queues: comparison.md
      - Design notes: design-notes.md
  - Project:
      - Architecture: architecture.md
      - Contributing: contributing.md
      - Supported versions: support.md
      - Dependencies: dependencies.md
      - Make a release: release.md
      - Security: security.md
      - Code of conduct: conduct.md
  - Changes: changelog.md
