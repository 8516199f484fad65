# Three coordinators. Each has a state folder of its own, which must be kept: the
# ledger is in it.
apiVersion: v1
kind: Service
metadata:
  name: dploda-coordinator
  labels: {app.kubernetes.io/name: dploda, app.kubernetes.io/component: coordinator}
spec:
  clusterIP: None
  # Coordinators find one another before they are ready: being ready needs a
  # leader, and a leader needs the others.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: dploda, app.kubernetes.io/component: coordinator}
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
  minAvailable: 2 # a majority of three
  selector:
    matchLabels: {app.kubernetes.io/name: dploda, app.kubernetes.io/component: coordinator}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: dploda-coordinator
  labels: {app.kubernetes.io/name: dploda, app.kubernetes.io/component: coordinator}
spec:
  replicas: 3
  serviceName: dploda-coordinator
  # All start at once: one waits for the others to be ready. Updates go one by one.
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  minReadySeconds: 10
  # The ledger outlives the set.
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels: {app.kubernetes.io/name: dploda, app.kubernetes.io/component: coordinator}
  template:
    metadata:
      labels: {app.kubernetes.io/name: dploda, app.kubernetes.io/component: coordinator}
    spec:
      # SIGTERM: hand over the lead, finish or abandon the step, write a checkpoint.
      terminationGracePeriodSeconds: 120
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: dploda, app.kubernetes.io/component: coordinator}
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      initContainers:
        - name: own-identity
          image: busybox:1.37
          command: [sh, /config/own-identity.sh]
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          resources:
            requests: {cpu: 10m, memory: 16Mi}
            limits: {cpu: 100m, memory: 32Mi}
          volumeMounts:
            - {name: config, mountPath: /config, readOnly: true}
            - {name: identities, mountPath: /identities, readOnly: true}
            - {name: identity, mountPath: /identity}
      containers:
        - name: coordinator
          image: dploda:latest
          args:
            - coordinator
            - --identity=/identity
            - --state=/var/lib/dploda/state
            # Not on the pod's own name: just after a restart it is unknown, or the old address.
            - --listen=:7400
            - --bus=:7401
            - --routes=:7402
            - --advertise=$(POD_NAME).dploda-coordinator
            # Its own address is among them and does no harm. A coordinator with a state
            # folder goes on with it; see init/ for the first start of all.
            - --join=$(COORDINATORS)
            - --data=/data
            - --admin=127.0.0.1:7403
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
          startupProbe:
            exec: {command: [/usr/local/bin/dploda, health, "--admin=127.0.0.1:7403"]}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 60
          livenessProbe:
            exec: {command: [/usr/local/bin/dploda, health, "--admin=127.0.0.1:7403"]}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            exec: {command: [/usr/local/bin/dploda, health, --ready, "--admin=127.0.0.1:7403"]}
            periodSeconds: 5
            timeoutSeconds: 5
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          resources:
            requests: {cpu: "2", memory: 4Gi}
            limits: {memory: 8Gi}
          volumeMounts:
            - {name: identity, mountPath: /identity, readOnly: true}
            - {name: state, mountPath: /var/lib/dploda}
            - {name: data, mountPath: /data, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: config
          configMap: {name: dploda}
        # All identities of the set, for the init container alone.
        - name: identities
          projected:
            defaultMode: 0440
            sources:
              - secret:
                  name: dploda-coordinator-0
                  items:
                    - {key: authority.crt, path: dploda-coordinator-0/authority.crt}
                    - {key: node.crt, path: dploda-coordinator-0/node.crt}
                    - {key: node.key, path: dploda-coordinator-0/node.key}
                    - {key: enroller.crt, path: dploda-coordinator-0/enroller.crt}
                    - {key: enroller.key, path: dploda-coordinator-0/enroller.key}
                    - {key: crl.pem, path: dploda-coordinator-0/crl.pem}
              - secret:
                  name: dploda-coordinator-1
                  items:
                    - {key: authority.crt, path: dploda-coordinator-1/authority.crt}
                    - {key: node.crt, path: dploda-coordinator-1/node.crt}
                    - {key: node.key, path: dploda-coordinator-1/node.key}
                    - {key: enroller.crt, path: dploda-coordinator-1/enroller.crt}
                    - {key: enroller.key, path: dploda-coordinator-1/enroller.key}
                    - {key: crl.pem, path: dploda-coordinator-1/crl.pem}
              - secret:
                  name: dploda-coordinator-2
                  items:
                    - {key: authority.crt, path: dploda-coordinator-2/authority.crt}
                    - {key: node.crt, path: dploda-coordinator-2/node.crt}
                    - {key: node.key, path: dploda-coordinator-2/node.key}
                    - {key: enroller.crt, path: dploda-coordinator-2/enroller.crt}
                    - {key: enroller.key, path: dploda-coordinator-2/enroller.key}
                    - {key: crl.pem, path: dploda-coordinator-2/crl.pem}
        # In memory: a key is on no node's disk.
        - name: identity
          emptyDir: {medium: Memory, sizeLimit: 1Mi}
        # Compressed archives are unpacked here, encrypted.
        - name: tmp
          emptyDir: {sizeLimit: 50Gi}
        - name: data
          persistentVolumeClaim: {claimName: dploda-data, readOnly: true}
  volumeClaimTemplates:
    - metadata:
        name: state
      spec:
        accessModes: [ReadWriteOncePod]
        resources: {requests: {storage: 50Gi}}
