# GPU workers: NOT TRIED ON A GPU YET. They need NVIDIA's device plug-in and the image
# of --target cuda (deploy/Dockerfile). kustomization.yaml leaves this file out. A pod's one
# worker computes on all GPUs of its limit, and fails without one.
apiVersion: v1
kind: Service
metadata:
  name: dploda-gpu
  labels: {app.kubernetes.io/name: dploda, app.kubernetes.io/component: gpu}
spec:
  clusterIP: None
  selector: {app.kubernetes.io/name: dploda, app.kubernetes.io/component: gpu}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: dploda-gpu
  labels: {app.kubernetes.io/name: dploda, app.kubernetes.io/component: gpu}
spec:
  replicas: 2
  serviceName: dploda-gpu
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app.kubernetes.io/name: dploda, app.kubernetes.io/component: gpu}
  template:
    metadata:
      labels: {app.kubernetes.io/name: dploda, app.kubernetes.io/component: gpu}
    spec:
      # SIGTERM: leave without hurting the step.
      terminationGracePeriodSeconds: 60
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: dploda, app.kubernetes.io/component: gpu}
      automountServiceAccountToken: false
      enableServiceLinks: false
      # Remove this where the cluster has no such class, and its default runtime hands GPUs over.
      runtimeClassName: nvidia
      tolerations: [{key: nvidia.com/gpu, operator: Exists, effect: NoSchedule}]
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
        - name: worker
          image: dploda-cuda:latest
          args:
            - worker
            - --identity=/identity
            - --join=$(COORDINATORS)
            - --data=/data
            - --threads=$(THREADS)
            - --cache=/bases
            - --admin=127.0.0.1:7404
          env:
            - {name: DPLODA_DEVICE, value: cuda} # not the CPU where there is no GPU
            - {name: CUDA_CACHE_PATH, value: /tmp/cuda} # the driver keeps compiled kernels there
            - name: COORDINATORS
              valueFrom: {configMapKeyRef: {name: dploda, key: coordinators}}
            - name: THREADS
              valueFrom: {configMapKeyRef: {name: dploda, key: threads}}
          startupProbe:
            exec: {command: [/usr/local/bin/dploda, health, "--admin=127.0.0.1:7404"]}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 60
          livenessProbe:
            exec: {command: [/usr/local/bin/dploda, health, "--admin=127.0.0.1:7404"]}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            exec: {command: [/usr/local/bin/dploda, health, --ready, "--admin=127.0.0.1:7404"]}
            periodSeconds: 5
            timeoutSeconds: 5
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          resources:
            requests: {cpu: "8", memory: 16Gi}
            limits: {memory: 32Gi, nvidia.com/gpu: "1"}
          volumeMounts:
            - {name: identity, mountPath: /identity, readOnly: true}
            - {name: data, mountPath: /data, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            - {name: bases, mountPath: /bases}
      volumes:
        - name: config
          configMap: {name: dploda}
        # All identities of the set, for the init container alone.
        - name: identities
          projected:
            defaultMode: 0440
            sources:
              - secret:
                  name: dploda-gpu-0
                  optional: true
                  items:
                    - {key: authority.crt, path: dploda-gpu-0/authority.crt}
                    - {key: node.crt, path: dploda-gpu-0/node.crt}
                    - {key: node.key, path: dploda-gpu-0/node.key}
                    - {key: crl.pem, path: dploda-gpu-0/crl.pem}
              - secret:
                  name: dploda-gpu-1
                  optional: true
                  items:
                    - {key: authority.crt, path: dploda-gpu-1/authority.crt}
                    - {key: node.crt, path: dploda-gpu-1/node.crt}
                    - {key: node.key, path: dploda-gpu-1/node.key}
                    - {key: crl.pem, path: dploda-gpu-1/crl.pem}
        # In memory: a key is on no node's disk.
        - name: identity
          emptyDir: {medium: Memory, sizeLimit: 1Mi}
        # The jobs' bases, which are public: fetched again where they are gone.
        - name: bases
          emptyDir: {sizeLimit: 20Gi}
        # Compressed archives are unpacked here, encrypted.
        - name: tmp
          emptyDir: {sizeLimit: 50Gi}
        - name: data
          persistentVolumeClaim: {claimName: dploda-data, readOnly: true}
