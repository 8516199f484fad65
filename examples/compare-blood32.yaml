# dploda's default and the paper's claims, on blood cells of 32x32 pixels. --dry-run prints the time.
#   dploda compare examples/compare-blood32.yaml --data DIR
name: blood32
data:
  kind: strip
  public: true
  class_names: [basophil, eosinophil, erythroblast, immature-granulocyte, lymphocyte, monocyte, neutrophil, platelet]
  nominal_size: 13674
base: builtin:general
encoder: none
methods: [default, direct, loda, lora, full]
epsilons: [1, 10]
shares: [0.1, 1]
seeds: 1
training:
  batch: 450 # a third of the tenth, so all cells take the same time
  steps: 200
  full_steps: 130 # in the same time
  direct_steps: 700
  rank: 4
  class_rate: 0.32
  time_range: [0, 0.97]
  time_power: 0.6
  label_drop: 0
  beta1: 0.8
direct:
  image: [3, 32, 32]
sample:
  images: 6000
  sampler: ddpm
  steps: 10
evaluate:
  epochs: 12
  batch: 32
  learning_rate: 2e-3
  replicas: 1
  augment_skip: 0
  label_smoothing: 0
