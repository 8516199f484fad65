{{- define "dploda.setup" -}}
metadata:
  labels: {app.kubernetes.io/name: dploda-operator, app.kubernetes.io/component: setup}
spec:
  restartPolicy: OnFailure
  serviceAccountName: dploda-setup
  {{- include "dploda.pod" (dict "pods" .Values.operator "Values" .Values) | nindent 2 }}
  containers:
    - name: setup
      {{- include "dploda.image" (dict "image" .Values.image "Values" .Values) | nindent 6 }}
      args: [cluster, kubernetes, "--coordinators={{ include "dploda.coordinators" . }}"]
      securityContext:
        {{- include "dploda.confined" . | nindent 8 }}
      resources:
        requests: {cpu: 10m, memory: 64Mi}
        limits: {memory: 256Mi}
      volumeMounts:
        - {name: keys, mountPath: /tmp}
  volumes:
    - name: keys
      emptyDir: {medium: Memory, sizeLimit: 8Mi}
{{- end -}}
# The Job makes the Secrets that are missing. It forms the cluster only if it has just made the authority, so it may
# run any number of times. No other pod has access to Kubernetes' API.
apiVersion: batch/v1
kind: Job
metadata:
  {{- /* A Job cannot be changed, so a changed one needs another name. */}}
  name: dploda-setup-{{ include "dploda.setup" . | sha256sum | trunc 8 }}
  labels: {{ include "dploda.labels" "setup" }}
spec:
  template:
    {{- include "dploda.setup" . | nindent 4 }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: dploda-setup
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: dploda-setup
rules:
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create] # Kubernetes cannot limit this by name
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get]
    resourceNames:
      - dploda-authority
      - dploda-operator
      - dploda-pool
      {{- range until (int .Values.coordinators.count) }}
      - dploda-coordinator-{{ . }}
      {{- end }}
  - apiGroups: [""]
    resources: [secrets]
    verbs: [update]
    resourceNames: [dploda-authority]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: dploda-setup
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: dploda-setup}
subjects:
  - {kind: ServiceAccount, name: dploda-setup, namespace: {{ .Release.Namespace }}}
