# Nothing reaches these pods but one another and operators; they reach nothing
# but one another and the cluster's names. Kubernetes always lets a node probe its pods.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: dploda-closed
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: dploda}
  policyTypes: [Ingress, Egress]
  {{- with .Values.metrics.from }}
  ingress:
    - from: {{ toJson . }}
      ports:
        - {protocol: TCP, port: 7403}
        - {protocol: TCP, port: 7404}
  {{- end }}
  egress:
    - to: {{ toJson .Values.dns }}
      ports:
        - {protocol: UDP, port: 53}
        - {protocol: TCP, port: 53}
    - to:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: dploda, app.kubernetes.io/component: coordinator}
      ports:
        - {protocol: TCP, port: 7400}
        - {protocol: TCP, port: 7401}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: dploda-coordinator
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: dploda, app.kubernetes.io/component: coordinator}
  policyTypes: [Ingress, Egress]
  ingress:
    # Workers and coordinators: join, bus.
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: dploda}
      ports:
        - {protocol: TCP, port: 7400}
        - {protocol: TCP, port: 7401}
    # Coordinators among themselves.
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: dploda, app.kubernetes.io/component: coordinator}
      ports:
        - {protocol: TCP, port: 7402}
    # Operators' pods.
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: dploda-operator}
      ports:
        - {protocol: TCP, port: 7400}
  egress:
    - to:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: dploda, app.kubernetes.io/component: coordinator}
      ports:
        - {protocol: TCP, port: 7402}
