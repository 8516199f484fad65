{{- if eq (empty .Values.init) (empty .Values.config) }}
{{- fail "give either init, the flags of 'dploda init', or config" }}
{{- end }}
{{- $operator := lookup "apps/v1" "StatefulSet" .Release.Namespace "dploda-operator" }}
{{- if not $operator }}
{{- fail "this namespace has no set dploda-operator: install deploy/helm first, and give helm template --dry-run=server" }}
{{- end }}
{{- $values := toJson .Values | sha256sum }}
{{- $earlier := lookup "batch/v1" "Job" .Release.Namespace .Release.Name }}
{{- if ne $values (dig "metadata" "annotations" "dploda/values" $values $earlier) }}
{{- fail "a Job cannot be changed: uninstall this release and install it again, under a new name if its job was submitted" }}
{{- end }}

{{- /* The operator's pod with another command, without its sidecars, and without the right to write the images. */}}
{{- $pod := $operator.spec.template }}
{{- $_ := set $pod.metadata.labels "app.kubernetes.io/component" "job" }}
{{- $main := first $pod.spec.containers }}
{{- $_ = set $pod.spec "containers" (list $main) }}
{{- $_ = set $pod.spec "restartPolicy" "Never" }}
{{- $_ = set $main "command" (list "/shell/sh" "-c" (.Files.Get "job.sh" | replace "$" "$$")) }}
{{- range $main.volumeMounts }}
{{- if eq .name "data" }}{{ $_ = set . "readOnly" true }}{{ end }}
{{- end }}
{{- range $name, $value := omit .Values "global" | merge (dict "job" .Release.Name) }}
{{- $_ = set $main "env" (append $main.env (dict "name" (upper $name) "value" (replace "$" "$$" $value))) }}
{{- end -}}

apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}
  labels: {app.kubernetes.io/name: dploda, app.kubernetes.io/component: job}
  annotations: {dploda/values: {{ quote $values }}}
spec:
  backoffLimit: 3
  podFailurePolicy:
    rules:
      - action: Ignore # an eviction ends only the following
        onPodConditions: [{type: DisruptionTarget, status: "True"}]
      - action: FailJob # wrong flags, a wrong config, or a refusal
        onExitCodes: {operator: In, values: [2]}
  template:
    {{- toYaml $pod | nindent 4 }}
