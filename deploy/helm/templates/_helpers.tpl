{{- define "dploda.labels" -}}
{app.kubernetes.io/name: dploda, app.kubernetes.io/component: {{ . }}}
{{- end }}

{{- define "dploda.confined" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities:
  drop: [ALL]
{{- end }}

{{- define "dploda.coordinators" -}}
{{ range $i := until (int .Values.coordinators.count) }}{{ if $i }},{{ end }}dploda-coordinator-{{ $i }}.dploda-coordinator:7400{{ end }}
{{- end }}

{{- /* The items of a list among the values, to follow those of a template. */ -}}
{{- define "dploda.items" -}}
{{- range . }}
- {{ toJson . }}
{{- end }}
{{- end }}

{{- define "dploda.image" -}}
image: {{ .image.repository }}:{{ .image.tag }}
{{- with .Values.image.pullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
{{- end }}

{{- /* The rights and resources of an init container. */ -}}
{{- define "dploda.small" -}}
securityContext:
  {{- include "dploda.confined" . | nindent 2 }}
resources:
  requests: {cpu: 10m, memory: 16Mi}
  limits: {memory: 32Mi}
{{- end }}

{{- /* A pod's labels and annotations. The chart's labels win, since selectors and network policies rely on them. */ -}}
{{- define "dploda.metadata" -}}
labels: {{ merge (fromYaml .labels) (.pods.labels | default dict) | toJson }}
annotations: {{ merge (dict "kubectl.kubernetes.io/default-container" .main) (.pods.annotations | default dict) | toJson }}
{{- end }}

{{- /* What all pods have before their containers: where they run, and nobody's rights. */ -}}
{{- define "dploda.pod" -}}
enableServiceLinks: false
{{- with .Values.imagePullSecrets }}
imagePullSecrets: {{ toJson . }}
{{- end }}
{{- $class := .pods.runtimeClassName }}
{{- if eq (toString $class) "auto" }}
{{- $classes := lookup "node.k8s.io/v1" "RuntimeClass" "" "" }}
{{- /* helm template asks no cluster, and gets an empty answer. */}}
{{- $class = ternary "nvidia" "" (empty $classes) }}
{{- range $classes.items }}
{{- if eq .metadata.name "nvidia" }}{{ $class = "nvidia" }}{{ end }}
{{- end }}
{{- end }}
{{- with $class }}
runtimeClassName: {{ quote . }}
{{- end }}
{{- with .pods.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .pods.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- end }}

{{- /* The last flags of a coordinator or a worker, whose admin port is .admin. */ -}}
{{- define "dploda.args" -}}
- --data=/data
- --admin={{ ternary "127.0.0.1" "0.0.0.0" (empty .Values.metrics.from) }}:{{ .admin }}
- --probes=:7406
- --log-format={{ .Values.logFormat }}
{{- include "dploda.items" .pods.args }}
{{- end }}

{{- define "dploda.probes" -}}
{{- range $kind, $path := dict "startup" "/livez" "liveness" "/livez" "readiness" "/readyz" }}
{{ $kind }}Probe: {{ merge (dict "httpGet" (dict "path" $path "port" "probes")) (get $.Values.probes $kind) | toJson }}
{{- end }}
{{- end }}

{{- /* Whether the images come from elsewhere, so that no pod writes their volume. */ -}}
{{- define "dploda.dataIsGiven" -}}
{{ or (not (empty .Values.data.claim)) (eq .Values.data.accessMode "ReadOnlyMany") }}
{{- end }}

{{- /* The volumes of all pods that read the images. */ -}}
{{- define "dploda.volumes" -}}
# In memory, so that a key is on no node's disk.
- name: identity
  emptyDir: {medium: Memory, sizeLimit: 1Mi}
# Compressed archives are unpacked here, encrypted.
- name: tmp
  emptyDir: {sizeLimit: 50Gi}
{{- /* The containers' mounts are read-only. If the first pod's claim were too, a new volume would stay root's. */}}
- name: data
  persistentVolumeClaim: {claimName: {{ .Values.data.claim | default "dploda-data" }}, readOnly: {{ include "dploda.dataIsGiven" . }}}
{{- include "dploda.items" .pods.volumes }}
{{- end }}

{{- /* Resources with one GPU, unless they name a resource of NVIDIA's. Helm would merge a default among the values with that one. */ -}}
{{- define "dploda.gpuResources" -}}
{{- $limits := dict }}
{{- $named := false }}
{{- range $name, $amount := .limits }}
{{- if $amount }}
{{- $_ := set $limits $name $amount }}
{{- $named = or $named (hasPrefix "nvidia.com/" $name) }}
{{- end }}
{{- end }}
{{- if not $named }}
{{- $_ := set $limits "nvidia.com/gpu" "1" }}
{{- end }}
{{- toJson (set (omit . "limits") "limits" $limits) }}
{{- end }}
