{{ include "dploda.workers" (dict "kind" "worker" "pods" .Values.workers "image" .Values.image "Values" .Values) }}
{{- if or (ne (toString .Values.gpuWorkers.count) "0") .Values.gpuWorkers.autoscale.prometheus }}
---
{{ include "dploda.workers" (dict "kind" "gpu" "pods" .Values.gpuWorkers "image" .Values.gpuWorkers.image "Values" .Values) }}
{{- end }}
