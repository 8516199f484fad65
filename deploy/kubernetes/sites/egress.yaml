# Lets a site's coordinators dial the relay of a joint run, or the proxy before it.
# They dial only a relay that an administrator has allowed for that run, with 'dploda sites allow'.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: dploda-to-relay
  namespace: dploda
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: dploda, app.kubernetes.io/component: coordinator}
  policyTypes: [Egress]
  egress:
    - to:
        - ipBlock: {cidr: 192.0.2.1/32} # REPLACE
        - podSelector: # if this site hosts the relay
            matchLabels: {app.kubernetes.io/name: dploda-relay}
      ports:
        - {protocol: TCP, port: 7500} # REPLACE for a proxy
