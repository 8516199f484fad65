{{- define "dploda.labels" -}}
{app.kubernetes.io/name: dploda, app.kubernetes.io/component: {{ . }}}
{{- end }}

{{- define "dploda.confined" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities:
  drop: [ALL]
{{- end }}

{{- /* What all pods have before their containers: where they run, nobody's rights, and their own identity. */ -}}
{{- define "dploda.pod" -}}
automountServiceAccountToken: false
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
initContainers:
  - name: own-identity
    image: {{ .Values.identityImage }}
    command: [sh, /config/own-identity.sh]
    env:
      - name: POD_NAME
        valueFrom: {fieldRef: {fieldPath: metadata.name}}
    securityContext:
      {{- include "dploda.confined" . | nindent 6 }}
    resources:
      requests: {cpu: 10m, memory: 16Mi}
      limits: {cpu: 100m, memory: 32Mi}
    volumeMounts:
      - {name: config, mountPath: /config, readOnly: true}
      - {name: identities, mountPath: /identities, readOnly: true}
      - {name: identity, mountPath: /identity}
{{- end }}

{{- /* Probes of a container whose admin port is the argument. */ -}}
{{- define "dploda.probes" -}}
startupProbe:
  exec: {command: [/usr/local/bin/dploda, health, "--admin=127.0.0.1:{{ . }}"]}
  periodSeconds: 5
  timeoutSeconds: 5
  failureThreshold: 60
livenessProbe:
  exec: {command: [/usr/local/bin/dploda, health, "--admin=127.0.0.1:{{ . }}"]}
  periodSeconds: 10
  timeoutSeconds: 5
  failureThreshold: 6
readinessProbe:
  exec: {command: [/usr/local/bin/dploda, health, --ready, "--admin=127.0.0.1:{{ . }}"]}
  periodSeconds: 5
  timeoutSeconds: 5
{{- end }}

{{- /* The volumes of all pods. The identities of a set are for its init container alone; a pod's
own lies in memory, so that a key is on no node's disk. */ -}}
{{- define "dploda.volumes" -}}
- name: config
  configMap: {name: dploda}
- name: identities
  projected:
    defaultMode: 0440
    sources:
      {{- range $i := until (int .count) }}
      - secret:
          name: {{ $.set }}-{{ $i }}
          {{- if not $.enrols }}
          optional: true
          {{- end }}
          items:
            {{- range $file := ternary (list "authority.crt" "node.crt" "node.key" "enroller.crt" "enroller.key" "crl.pem") (list "authority.crt" "node.crt" "node.key" "crl.pem") $.enrols }}
            - {key: {{ $file }}, path: {{ $.set }}-{{ $i }}/{{ $file }}}
            {{- end }}
      {{- end }}
- name: identity
  emptyDir: {medium: Memory, sizeLimit: 1Mi}
{{- if not .enrols }}
# The jobs' bases, which are public: fetched again where they are gone.
- name: bases
  emptyDir: {sizeLimit: 20Gi}
{{- end }}
# Compressed archives are unpacked here, encrypted.
- name: tmp
  emptyDir: {sizeLimit: 50Gi}
- name: data
  persistentVolumeClaim: {claimName: {{ .Values.data.claim | default "dploda-data" }}, readOnly: true}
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

{{- /* A set of workers: numbered pods, not a Deployment, for each has a name and a key of its own. */ -}}
{{- define "dploda.workers" -}}
apiVersion: v1
kind: Service
metadata:
  name: dploda-{{ .kind }}
  labels: {{ include "dploda.labels" .kind }}
spec:
  clusterIP: None
  selector: {{ include "dploda.labels" .kind }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: dploda-{{ .kind }}
  labels: {{ include "dploda.labels" .kind }}
spec:
  {{- /* Without the others, the coordinator that begins a cluster of several is no cluster yet. */}}
  replicas: {{ ternary 0 .workers.count (and .Values.firstStart (gt (int .Values.coordinators.count) 1)) }}
  serviceName: dploda-{{ .kind }}
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{ include "dploda.labels" .kind }}
  template:
    metadata:
      labels: {{ include "dploda.labels" .kind }}
    spec:
      terminationGracePeriodSeconds: 60
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{ include "dploda.labels" .kind }}
      {{- include "dploda.pod" (dict "pods" .workers "Values" .Values) | nindent 6 }}
      containers:
        - name: worker
          image: {{ .image.repository }}:{{ .image.tag }}
          {{- with .Values.image.pullPolicy }}
          imagePullPolicy: {{ . }}
          {{- end }}
          args:
            - worker
            - --identity=/identity
            - --join=$(COORDINATORS)
            - --data=/data
            - --threads=$(THREADS)
            - --cache=/bases
            - --admin=127.0.0.1:7404
            {{- if ne .Values.logFormat "text" }}
            - --log-format={{ .Values.logFormat }}
            {{- end }}
          env:
            {{- if eq .kind "gpu" }}
            - {name: DPLODA_DEVICE, value: cuda} # not the CPU where there is no GPU
            - {name: CUDA_CACHE_PATH, value: /tmp/cuda} # the driver keeps compiled kernels there
            {{- end }}
            - name: COORDINATORS
              valueFrom: {configMapKeyRef: {name: dploda, key: coordinators}}
            - name: THREADS
              valueFrom: {configMapKeyRef: {name: dploda, key: threads}}
          {{- include "dploda.probes" 7404 | nindent 10 }}
          securityContext:
            {{- include "dploda.confined" . | nindent 12 }}
          resources: {{ if eq .kind "gpu" }}{{ include "dploda.gpuResources" .workers.resources }}{{ else }}{{ toJson .workers.resources }}{{ end }}
          volumeMounts:
            - {name: identity, mountPath: /identity, readOnly: true}
            - {name: data, mountPath: /data, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            - {name: bases, mountPath: /bases}
      volumes:
        {{- include "dploda.volumes" (dict "set" (printf "dploda-%s" .kind) "count" .workers.count "enrols" false "Values" .Values) | nindent 8 }}
{{- end }}
