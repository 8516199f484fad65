# The relay of joint runs. Its label keeps it outside a site's network policies, so it cannot reach
# that site's pods.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: dploda-relay
  namespace: dploda
spec:
  # One at a time: sites at two relays would never meet.
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels: {app.kubernetes.io/name: dploda-relay}
  template:
    metadata:
      labels: {app.kubernetes.io/name: dploda-relay}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: relay
          image: dploda:latest # REPLACE by your registry's name for it
          args: [relay, "--listen=0.0.0.0:7500"]
          env:
            - name: DPLODA_RELAY_LOGIN
              valueFrom: {secretKeyRef: {name: dploda-relay, key: DPLODA_RELAY_LOGIN}}
          readinessProbe: {tcpSocket: {port: 7500}}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          resources:
            requests: {cpu: 250m, memory: 512Mi}
            limits: {memory: 1Gi}
---
apiVersion: v1
kind: Service
metadata:
  name: dploda-relay
  namespace: dploda
spec:
  type: LoadBalancer
  selector: {app.kubernetes.io/name: dploda-relay}
  ports:
    - {name: websocket, port: 7500}
