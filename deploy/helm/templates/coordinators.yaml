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
  replicas: {{ .Values.coordinators.count }}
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
      {{- include "dploda.metadata" (dict "main" "coordinator" "labels" (include "dploda.labels" "coordinator") "pods" .Values.coordinators) | nindent 6 }}
    spec:
      # SIGTERM: hand over the lead, finish or abandon the step, write a checkpoint.
      terminationGracePeriodSeconds: 120
      automountServiceAccountToken: false
      {{- if .Values.coordinators.apart }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{ include "dploda.labels" "coordinator" }}
      {{- end }}
      {{- include "dploda.pod" (dict "pods" .Values.coordinators "Values" .Values) | nindent 6 }}
      initContainers:
        - name: own-identity
          image: {{ .Values.identityImage }}
          command: [sh, /config/own-identity.sh]
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
          {{- include "dploda.small" . | nindent 10 }}
          volumeMounts:
            - {name: config, mountPath: /config, readOnly: true}
            - {name: identities, mountPath: /identities, readOnly: true}
            - {name: identity, mountPath: /identity}
        # A withdrawal needs both the tags in the state folder and an operator's identity.
        - name: operator-identity
          image: {{ .Values.identityImage }}
          command: [sh, -ec, umask 077; cp -f /secret/* /operator/]
          {{- include "dploda.small" . | nindent 10 }}
          volumeMounts:
            - {name: operator-secret, mountPath: /secret, readOnly: true}
            - {name: operator, mountPath: /operator}
      containers:
        - name: coordinator
          {{- include "dploda.image" (dict "image" .Values.image "Values" .Values) | nindent 10 }}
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
            - --election-timeout={{ .Values.coordinators.electionTimeout }}
            {{- include "dploda.args" (dict "admin" 7403 "pods" .Values.coordinators "Values" .Values) | nindent 12 }}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: COORDINATORS
              valueFrom: {configMapKeyRef: {name: dploda, key: coordinators}}
            - name: DPLODA_POOL_TOKEN
              valueFrom: {secretKeyRef: {name: dploda-pool, key: token}}
            {{- include "dploda.items" .Values.coordinators.env | indent 12 }}
          envFrom: # for joint runs: DPLODA_RELAY_LOGIN, HTTPS_PROXY and NO_PROXY
            - secretRef: {name: dploda-relay, optional: true}
          ports:
            - {name: peer, containerPort: 7400}
            - {name: bus, containerPort: 7401}
            - {name: routes, containerPort: 7402}
            - {name: metrics, containerPort: 7403}
            - {name: probes, containerPort: 7406}
          {{- include "dploda.probes" . | indent 10 }}
          securityContext:
            {{- include "dploda.confined" . | nindent 12 }}
          resources: {{ toJson .Values.coordinators.resources }}
          volumeMounts:
            - {name: identity, mountPath: /identity, readOnly: true}
            - {name: operator, mountPath: /operator, readOnly: true}
            - {name: state, mountPath: /var/lib/dploda}
            - {name: data, mountPath: /data, readOnly: true}
            - {name: tmp, mountPath: /tmp}
        {{- include "dploda.items" .Values.coordinators.sidecars | indent 8 }}
      volumes:
        - name: config
          configMap: {name: dploda}
        - name: operator-secret
          secret: {secretName: dploda-operator, defaultMode: 0440}
        - name: operator
          emptyDir: {medium: Memory, sizeLimit: 1Mi}
        # The identities of all coordinators are for the init container alone.
        - name: identities
          projected:
            defaultMode: 0440
            sources:
              {{- range $i := until (int .Values.coordinators.count) }}
              - secret:
                  name: dploda-coordinator-{{ $i }}
                  items:
                    {{- range list "authority.crt" "node.crt" "node.key" "enroller.crt" "enroller.key" "crl.pem" }}
                    - {key: {{ . }}, path: dploda-coordinator-{{ $i }}/{{ . }}}
                    {{- end }}
              {{- end }}
        {{- include "dploda.volumes" (dict "pods" .Values.coordinators "Values" .Values) | nindent 8 }}
  volumeClaimTemplates:
    - metadata:
        name: state
      spec:
        accessModes: [ReadWriteOncePod]
        {{- with .Values.coordinators.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.coordinators.storage.size }}}}
