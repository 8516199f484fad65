# Methods compared on MNIST. Each of its 24 generators trains for minutes; --dry-run prints the time.
#   dploda compare examples/compare-mnist.yaml --data DIR
name: mnist
data:
  kind: idx
  public: true
  class_names: ["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"]
  nominal_size: 60000
base: builtin:omniglot
methods: [direct, loda, loda+mixture, full+mixture]
epsilons: [1, 10]
shares: [1, 0.1]
seeds: 2
training:
  batch: 512
  steps: 400
  direct_steps: 1000
sample:
  images: 10000
  steps: 8
evaluate:
  epochs: 6
  batch: 32
  learning_rate: 2e-3
