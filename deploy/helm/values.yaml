# What `helm install` takes as it stands makes what ../kubernetes/base does. README.md in
# .. says how to begin: identities first, then the first start.

# For the first start of all, once: one coordinator, which forms the cluster. Left in place it
# would form a second one, with an empty ledger, if its volume were lost.
firstStart: false

image:
  repository: dploda # your registry's name for it
  tag: latest
  pullPolicy: "" # "": Kubernetes' default, which is Always for latest

imagePullSecrets: [] # as in [{name: registry}]

# Copies a pod's own identity: any image with sh and cp.
identityImage: busybox:1.37

# How logs are written: text or json.
logFormat: text

coordinators:
  count: 3 # 1, 3 or 5; each needs a Secret dploda-coordinator-N with its identity
  apart: true # each on a node of its own
  storage: {size: 50Gi, className: ""} # "": the default class
  resources:
    requests: {cpu: "2", memory: 4Gi}
    limits: {memory: 8Gi}
  runtimeClassName: ""
  nodeSelector: {}
  tolerations: []

workers:
  count: 3 # each needs a Secret dploda-worker-N with its identity
  threads: 8
  resources:
    requests: {cpu: "8", memory: 8Gi}
    limits: {memory: 16Gi}
  runtimeClassName: ""
  nodeSelector: {}
  tolerations: []

# GPU workers: NOT TRIED ON A GPU YET. They need NVIDIA's device plug-in and the image of
# --target cuda (../Dockerfile), and Secrets dploda-gpu-N.
gpuWorkers:
  count: 0
  image: {repository: dploda-cuda, tag: latest}
  resources:
    requests: {cpu: "8", memory: 16Gi}
    # A pod gets one GPU, unless a limit names a resource of NVIDIA's, such as nvidia.com/gpu: 8 or nvidia.com/mig-3g.40gb: 1.
    limits: {memory: 32Gi}
  # auto is nvidia, unless the cluster has no such class. Whoever may not list runtime classes must give a name, or "".
  runtimeClassName: auto
  nodeSelector: {}
  tolerations: [{key: nvidia.com/gpu, operator: Exists, effect: NoSchedule}]

# The images, which every pod reads.
data:
  claim: "" # one that is there already; else one is made:
  className: "" # must be given: a class whose volumes many nodes can mount
  accessMode: ReadWriteMany
  size: 50Gi
