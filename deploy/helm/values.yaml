# ../README.md says how to install, scale, upgrade and remove the chart. A namespace holds one release of it.

image:
  repository: dploda # your registry's name for it
  tag: latest
  pullPolicy: "" # "": Kubernetes' default, which is Always for latest

imagePullSecrets: [] # as in [{name: registry}]

# Copies a coordinator's own identity: any image with sh and cp.
identityImage: busybox:1.37
# Gives the operator's pods a shell: an image whose /bin/busybox is linked statically.
shellImage: busybox:1.37-musl

# How logs are written: text or json.
logFormat: text

coordinators:
  count: 3 # 1, 3 or 5
  apart: true # each on a node of its own
  electionTimeout: 1s # how long the leader may be silent; up to 5s on busy nodes
  storage: {size: 50Gi, className: ""} # "": the default class
  resources:
    requests: {cpu: "2", memory: 4Gi}
    limits: {memory: 8Gi}
  # The keys from here on work for workers, gpuWorkers and operator too, all but args for the last.
  runtimeClassName: ""
  nodeSelector: {}
  tolerations: []
  labels: {} # of the pods
  annotations: {} # likewise
  env: [] # as in [{name: GOMEMLIMIT, value: 6GiB}]
  args: [] # further flags
  sidecars: [] # containers
  volumes: [] # for the sidecars

workers:
  # Without a count there is one at first, and kubectl scale or an autoscaler sets the number. Helm leaves it alone.
  count: null
  threads: 8
  resources:
    requests: {cpu: "8", memory: 8Gi}
    limits: {memory: 16Gi}
  # With KEDA and a Prometheus that scrapes the coordinators: so many workers while work waits, and else none.
  autoscale:
    prometheus: "" # its URL; "": no autoscaler
    workers: 8
    selector: job="dploda-coordinator" # of this installation's coordinators

# GPU workers: NOT TRIED ON A GPU YET. They need NVIDIA's device plug-in and the image of --target cuda (../Dockerfile).
gpuWorkers:
  count: 0 # or null, as for workers
  image: {repository: dploda-cuda, tag: latest}
  resources:
    requests: {cpu: "8", memory: 16Gi}
    # A pod gets one GPU, unless a limit names a resource of NVIDIA's, such as nvidia.com/gpu: 8 or nvidia.com/mig-3g.40gb: 1.
    limits: {memory: 32Gi}
  # auto is nvidia, unless the cluster has no such class. Whoever may not list runtime classes must give a name, or "".
  runtimeClassName: auto
  tolerations: [{key: nvidia.com/gpu, operator: Exists, effect: NoSchedule}]
  autoscale: {prometheus: "", workers: 8, selector: job="dploda-coordinator"}

# The pod in which you run dploda's commands. The pods of the chart ../job are copies of it.
operator:
  claim: "" # a volume for their working folder /work, with your bases, encoders and results; "": each has an empty one
  resources:
    requests: {cpu: 10m, memory: 64Mi}
    limits: {memory: 8Gi}

# The images, which every pod reads.
data:
  claim: "" # one that is there already; else one is made, which the operator's pod may write:
  className: "" # must be given: a class whose volumes many nodes can mount
  accessMode: ReadWriteMany
  size: 50Gi

# Of coordinators and workers.
probes:
  startup: {periodSeconds: 5, timeoutSeconds: 5, failureThreshold: 60}
  liveness: {periodSeconds: 20, timeoutSeconds: 10, failureThreshold: 6}
  readiness: {periodSeconds: 5, timeoutSeconds: 5}

metrics:
  # Who may reach the admin ports, as peers of a network policy. With nobody, they listen inside their pods only.
  from: [] # as in [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}}]

# Where the cluster's name servers are, as peers of a network policy.
dns:
  - namespaceSelector:
      matchLabels: {kubernetes.io/metadata.name: kube-system}
