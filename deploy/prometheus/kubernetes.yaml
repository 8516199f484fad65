# For a Prometheus inside Kubernetes, from a namespace that the chart's value metrics.from names.
# It finds the pods by their Services' names, and so needs no rights.
global:
  scrape_interval: 15s
rule_files: [rules.yaml]
scrape_configs:
  - job_name: dploda-coordinator
    dns_sd_configs:
      - {names: [dploda-coordinator.dploda.svc.cluster.local], type: A, port: 7403}
  - job_name: dploda-worker
    dns_sd_configs:
      - {names: [dploda-worker.dploda.svc.cluster.local, dploda-gpu.dploda.svc.cluster.local], type: A, port: 7404}
