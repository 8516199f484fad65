{{- $labels := "{app.kubernetes.io/name: dploda-operator, app.kubernetes.io/component: operator}" -}}
# A set, for its pod's name is fixed: a role can allow pods/exec for this pod alone.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: dploda-operator
  labels: {{ $labels }}
spec:
  serviceName: dploda-operator
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      {{- include "dploda.metadata" (dict "main" "operator" "labels" $labels "pods" .Values.operator) | nindent 6 }}
    spec:
      terminationGracePeriodSeconds: 1
      automountServiceAccountToken: false
      {{- include "dploda.pod" (dict "pods" .Values.operator "Values" .Values) | nindent 6 }}
      initContainers:
        - name: shell
          image: {{ .Values.shellImage }}
          command:
            - sh
            - -ec
            - cp -f /bin/busybox /shell/; /shell/busybox --install -s /shell; umask 077; cp -f /identities/* /identity/
          {{- include "dploda.small" . | nindent 10 }}
          volumeMounts:
            - {name: shell, mountPath: /shell}
            - {name: identities, mountPath: /identities, readOnly: true}
            - {name: identity, mountPath: /identity}
      containers:
        - name: operator
          {{- include "dploda.image" (dict "image" .Values.image "Values" .Values) | nindent 10 }}
          command: [/shell/sleep, inf]
          workingDir: /work
          env:
            - {name: PATH, value: "/usr/local/bin:/shell:/config"}
            - {name: HOME, value: /work}
            - {name: DPLODA_IDENTITY, value: /identity}
            - {name: DPLODA_CLUSTER, value: {{ include "dploda.coordinators" . | quote }}}
            {{- include "dploda.items" .Values.operator.env | indent 12 }}
          securityContext:
            {{- include "dploda.confined" . | nindent 12 }}
          resources: {{ toJson .Values.operator.resources }}
          volumeMounts:
            - {name: shell, mountPath: /shell, readOnly: true}
            - {name: config, mountPath: /config, readOnly: true}
            - {name: identity, mountPath: /identity, readOnly: true}
            - {name: data, mountPath: /data, readOnly: {{ include "dploda.dataIsGiven" . }}}
            - {name: tmp, mountPath: /tmp}
            - {name: work, mountPath: /work}
        {{- include "dploda.items" .Values.operator.sidecars | indent 8 }}
      volumes:
        - name: shell
          emptyDir: {sizeLimit: 16Mi}
        - name: config
          configMap: {name: dploda, defaultMode: 0555, items: [{key: share, path: share}]}
        - name: identities
          secret: {secretName: dploda-operator, defaultMode: 0440}
        - name: work
          {{- with .Values.operator.claim }}
          persistentVolumeClaim: {claimName: {{ . }}}
          {{- else }}
          emptyDir: {sizeLimit: 50Gi}
          {{- end }}
        {{- include "dploda.volumes" (dict "pods" .Values.operator "Values" .Values) | nindent 8 }}
