{{- /* Makes nothing. It checks the first upgrade from version 1 of this chart, which had no operator's pod. */ -}}
{{- $namespace := .Release.Namespace }}
{{- if and .Release.IsUpgrade (lookup "apps/v1" "StatefulSet" $namespace "dploda-coordinator") (not (lookup "apps/v1" "StatefulSet" $namespace "dploda-operator")) }}
{{- if not (lookup "v1" "Secret" $namespace "dploda-operator") }}
{{- fail (printf "the Secret dploda-operator is missing: kubectl -n %s create secret generic dploda-operator --from-file=identities/operator" $namespace) }}
{{- end }}
{{- /* The Job makes the pool's Secret, so with it the old revisions have been dealt with before. */}}
{{- if not (lookup "v1" "Secret" $namespace "dploda-pool") }}
{{- range (lookup "v1" "Secret" $namespace "").items }}
{{- $labels := .metadata.labels | default dict }}
{{- if and (eq (get $labels "owner") "helm") (eq (get $labels "name") $.Release.Name) (ne (get $labels "status") "deployed") }}
{{- fail (printf "a rollback to a revision with firstStart could begin a second ledger, so forget the old revisions first: kubectl -n %s delete secret -l 'owner=helm,name=%s,status!=deployed'" $namespace $.Release.Name) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
