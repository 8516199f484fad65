# Methods compared on MNIST in under an hour of one core; docs/results has what came of it. Its
# generators are trained far too briefly to show what they can do: see compare-mnist-night.yaml.
#   dploda compare examples/compare-mnist.yaml --data DIR
name: mnist
data:
  kind: idx
  public: true
  class_names: ["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"]
  nominal_size: 60000
base: builtin:omniglot
methods: [direct, loda, loda+prototypes, full+prototypes]
epsilons: [1, 10]
shares: [1, 0.1, 0.01]
seeds: 3
training:
  batch: 256
  steps: 24
  direct_steps: 1000
  time_range: [0.35, 0.95]
sample:
  images: 1000
  steps: 6
evaluate:
  hold_out: 0
  choose: last
  epochs: 10
  batch: 32
  learning_rate: 2e-3
