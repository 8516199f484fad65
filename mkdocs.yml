# The manual as a site: `mkdocs serve`, or `.ci/run docs` to check its links.
site_name: dploda
site_description: Synthetic images under differential privacy
strict: true
hooks: [tools/mkdocs_links.py]

extra:
  source_url: https://github.com/dploda/dploda/blob/main
  # Pages that live outside docs/, by their path in the site.
  outside_pages:
    overview.md: README.md
    deployment.md: deploy/README.md
    python.md: python/README.md
    python-examples.md: examples/python/README.md
    changelog.md: CHANGELOG.md
    contributing.md: CONTRIBUTING.md
    security.md: SECURITY.md

theme:
  name: material
  font: false # no requests to other hosts
  features: [navigation.footer, content.code.copy, search.highlight]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      toggle: {icon: material/weather-night, name: Dark mode}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      toggle: {icon: material/weather-sunny, name: Light mode}

extra_css: [site.css]

markdown_extensions:
  - pymdownx.escapeall
  - pymdownx.highlight
  - pymdownx.superfences
  - toc: {permalink: true, toc_depth: 3}

validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

not_in_nav: /results/*/

nav:
  - README.md
  - Getting started:
      - Overview: overview.md
      - install.md
      - tutorial.md
      - concepts.md
      - dp-loda.md
  - Guides:
      - data.md
      - labels.md
      - planning.md
      - bases.md
      - sites.md
      - recipient.md
      - evaluation.md
      - sampling.md
      - troubleshooting.md
      - hardware.md
  - Operating a cluster:
      - cluster.md
      - Deployment: deployment.md
      - operations.md
  - Reference:
      - reference/commands.md
      - reference/config.md
      - reference/environment.md
      - reference/inputs.md
      - reference/checks.md
      - reference/outputs.md
      - reference/bases.md
      - reference/devices.md
      - reference/joint-runs.md
      - reference/thresholds.md
      - reference/labels.md
      - reference/report.md
      - reference/models.md
      - reference/monitoring.md
      - reference/certificates.md
      - reference/vectors.md
      - reference/accounting.md
      - reference/versions.md
      - Python package: python.md
      - Python examples: python-examples.md
      - Go packages: library.md
      - compatibility.md
      - changelog.md
  - Privacy:
      - privacy.md
      - threat-model.md
      - mechanism.md
      - audit.md
      - results/tests.md
      - Reporting a fault: security.md
  - Results:
      - results/README.md
      - results/paper.md
      - results/regions.md
      - results/sites.md
      - results/speed.md
      - results/cluster.md
  - Internals:
      - method.md
      - architecture.md
      - contributing.md
