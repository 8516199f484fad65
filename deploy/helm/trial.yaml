# To try dploda on a cluster of one node, with data that are no secret: a lost volume is a lost ledger.
image: {pullPolicy: IfNotPresent} # it was loaded into the node
coordinators:
  count: 1
  storage: {size: 2Gi}
  resources:
    requests: {cpu: 100m, memory: 256Mi}
    limits: {memory: 2Gi}
workers:
  threads: 1
  resources:
    requests: {cpu: 250m, memory: 256Mi}
    limits: {memory: 2Gi}
data:
  className: standard # the default class of minikube and kind; of k3s: local-path
  accessMode: ReadWriteOnce
  size: 2Gi
