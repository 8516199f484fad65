{{- /* A set of workers. Its pods are numbered, so that the cluster does not learn a new name with each new pod. */ -}}
{{- define "dploda.workers" -}}
apiVersion: v1
kind: Service
metadata:
  name: dploda-{{ .kind }}
  labels: {{ include "dploda.labels" .kind }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # for Prometheus
  selector: {{ include "dploda.labels" .kind }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: dploda-{{ .kind }}
  labels: {{ include "dploda.labels" .kind }}
spec:
  {{- if not (or (kindIs "invalid" .pods.count) .pods.autoscale.prometheus) }}
  replicas: {{ .pods.count }}
  {{- end }}
  serviceName: dploda-{{ .kind }}
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{ include "dploda.labels" .kind }}
  template:
    metadata:
      {{- include "dploda.metadata" (dict "main" "worker" "labels" (include "dploda.labels" .kind) "pods" .pods) | nindent 6 }}
    spec:
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{ include "dploda.labels" .kind }}
      {{- include "dploda.pod" . | nindent 6 }}
      containers:
        - name: worker
          {{- include "dploda.image" . | nindent 10 }}
          args:
            - worker
            - --pool
            - --identity=/identity/own
            - --join=$(COORDINATORS)
            - --threads={{ .Values.workers.threads }}
            - --cache=/bases
            {{- include "dploda.args" (dict "admin" 7404 "pods" .pods "Values" .Values) | nindent 12 }}
          env:
            {{- if eq .kind "gpu" }}
            - {name: DPLODA_DEVICE, value: cuda} # not the CPU where there is no GPU
            - {name: CUDA_CACHE_PATH, value: /tmp/cuda} # the driver keeps compiled kernels there
            {{- end }}
            - name: COORDINATORS
              valueFrom: {configMapKeyRef: {name: dploda, key: coordinators}}
            - name: DPLODA_POOL_TOKEN
              valueFrom: {secretKeyRef: {name: dploda-pool, key: token}}
            {{- include "dploda.items" .pods.env | indent 12 }}
          ports:
            - {name: metrics, containerPort: 7404}
            - {name: probes, containerPort: 7406}
          {{- include "dploda.probes" . | indent 10 }}
          securityContext:
            {{- include "dploda.confined" . | nindent 12 }}
          resources: {{ if eq .kind "gpu" }}{{ include "dploda.gpuResources" .pods.resources }}{{ else }}{{ toJson .pods.resources }}{{ end }}
          volumeMounts:
            - {name: identity, mountPath: /identity}
            - {name: data, mountPath: /data, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            - {name: bases, mountPath: /bases}
        {{- include "dploda.items" .pods.sidecars | indent 8 }}
      volumes:
        # The jobs' bases, which are public: fetched again where they are gone.
        - name: bases
          emptyDir: {sizeLimit: 20Gi}
        {{- include "dploda.volumes" . | nindent 8 }}
{{- with .pods.autoscale }}
{{- if .prometheus }}
{{- if empty $.Values.metrics.from }}
{{- fail "autoscale needs metrics.from, or Prometheus cannot reach the coordinators" }}
{{- end }}
---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: dploda-{{ $.kind }}
spec:
  scaleTargetRef: {kind: StatefulSet, name: dploda-{{ $.kind }}}
  minReplicaCount: 0
  maxReplicaCount: {{ .workers }}
  triggers:
    - type: prometheus
      metadata:
        serverAddress: {{ quote .prometheus }}
        # Jobs run one at a time, and each uses all workers.
        query: {{ printf "%d * sgn(max(dploda_work_waiting{%s}))" (int .workers) .selector | quote }}
        threshold: "1"
        ignoreNullValues: "false" # without an answer, the workers stay
{{- end }}
{{- end }}
{{- end }}
