# All methods compared on defects of circuit boards, in a night.
#   dploda compare examples/compare-deeppcb32-night.yaml --data DIR
name: deeppcb32-night
data:
  kind: strip
  public: true
  class_names: [open, short, mousebite, spur, copper, pinhole]
  nominal_size: 6900
  transform: {crop: [28, 28]} # the defect is in the middle
base: builtin:objects
methods: [direct, loda, lora, full, loda+prototypes, loda+prototypes+teacher]
epsilons: [3, 10]
shares: [1, 0.5]
seeds: 3
training: {batch: 512, steps: 250, direct_steps: 1000, time_range: [0.05, 1]}
sample: {images: 10000, steps: 8}
evaluate: {hold_out: 0, choose: last, epochs: 8, batch: 32, learning_rate: 2e-3, augment: false}
