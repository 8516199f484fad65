apiVersion: v1
kind: Service
metadata:
  name: dploda-coordinator
  labels: {{ include "dploda.labels" "coordinator" }}
spec:
  clusterIP: None
  # Coordinators find one another before they are ready: being ready needs a
  # leader, and a leader needs the others.
  publishNotReadyAddresses: true
  selector: {{ include "dploda.labels" "coordinator" }}
  ports:
    - {name: peer, port: 7400}
    - {name: bus, port: 7401}
    - {name: routes, port: 7402}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: dploda-coordinator
spec:
  {{- /* A majority stays. A budget that kept the only coordinator would block every drain of its node. */}}
  minAvailable: {{ ternary 0 (add (div (int .Values.coordinators.count) 2) 1) (eq (int .Values.coordinators.count) 1) }}
  selector:
    matchLabels: {{ include "dploda.labels" "coordinator" }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: dploda-coordinator
  labels: {{ include "dploda.labels" "coordinator" }}
spec:
  replicas: {{ ternary 1 .Values.coordinators.count .Values.firstStart }}
  serviceName: dploda-coordinator
  # All start at once: one waits for the others to be ready. Updates go one by one.
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  minReadySeconds: 10
  # The ledger outlives the set.
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels: {{ include "dploda.labels" "coordinator" }}
  template:
    metadata:
      labels: {{ include "dploda.labels" "coordinator" }}
    spec:
      # SIGTERM: hand over the lead, finish or abandon the step, write a checkpoint.
      terminationGracePeriodSeconds: 120
      {{- if .Values.coordinators.apart }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{ include "dploda.labels" "coordinator" }}
      {{- end }}
      {{- include "dploda.pod" (dict "pods" .Values.coordinators "Values" .Values) | nindent 6 }}
      containers:
        - name: coordinator
          image: {{ .Values.image.repository }}:{{ .Values.image.tag }}
          {{- with .Values.image.pullPolicy }}
          imagePullPolicy: {{ . }}
          {{- end }}
          args:
            - coordinator
            - --identity=/identity
            - --state=/var/lib/dploda/state
            # Not on the pod's own name: just after a restart it is unknown, or the old address.
            - --listen=:7400
            - --bus=:7401
            - --routes=:7402
            - --advertise=$(POD_NAME).dploda-coordinator
            - --join=$(COORDINATORS)
            - --data=/data
            - --admin=127.0.0.1:7403
            {{- if ne .Values.logFormat "text" }}
            - --log-format={{ .Values.logFormat }}
            {{- end }}
            {{- if .Values.firstStart }}
            - --init
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: COORDINATORS
              valueFrom: {configMapKeyRef: {name: dploda, key: coordinators}}
          envFrom: # for joint runs: DPLODA_RELAY_LOGIN, HTTPS_PROXY and NO_PROXY
            - secretRef: {name: dploda-relay, optional: true}
          ports:
            - {name: peer, containerPort: 7400}
            - {name: bus, containerPort: 7401}
            - {name: routes, containerPort: 7402}
          {{- include "dploda.probes" 7403 | nindent 10 }}
          securityContext:
            {{- include "dploda.confined" . | nindent 12 }}
          resources: {{ toJson .Values.coordinators.resources }}
          volumeMounts:
            - {name: identity, mountPath: /identity, readOnly: true}
            - {name: state, mountPath: /var/lib/dploda}
            - {name: data, mountPath: /data, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        {{- include "dploda.volumes" (dict "set" "dploda-coordinator" "count" .Values.coordinators.count "enrols" true "Values" .Values) | nindent 8 }}
  volumeClaimTemplates:
    - metadata:
        name: state
      spec:
        accessModes: [ReadWriteOncePod]
        {{- with .Values.coordinators.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.coordinators.storage.size }}}}
