# All methods compared on MNIST, in a night.
#   dploda compare examples/compare-mnist-night.yaml --data DIR
name: mnist-night
data:
  kind: idx
  public: true
  class_names: ["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"]
  nominal_size: 60000
base: builtin:omniglot
methods: [direct, loda, lora, full, loda+prototypes, loda+prototypes+teacher]
epsilons: [1, 10]
shares: [1, 0.1, 0.01]
seeds: 3
training: {batch: 512, steps: 200, direct_steps: 2000, time_range: [0.35, 0.95]}
sample: {images: 10000, steps: 8}
evaluate: {hold_out: 0, choose: last, epochs: 8, batch: 32, learning_rate: 2e-3}
