# Methods compared on defects of circuit boards in an hour.
#   dploda compare examples/compare-deeppcb32.yaml --data DIR
name: deeppcb32
data:
  kind: strip
  public: true
  class_names: [open, short, mousebite, spur, copper, pinhole]
  nominal_size: 6900
  transform: {crop: [28, 28]} # the defect is in the middle
base: builtin:objects
methods: [direct, loda+prototypes, loda+prototypes+teacher]
epsilons: [3, 10]
shares: [1, 0.5]
seeds: 3
training: {batch: 256, steps: 60, direct_steps: 600, time_range: [0.05, 1]}
sample: {images: 3000, steps: 8}
evaluate: {hold_out: 0, choose: last, epochs: 10, batch: 32, learning_rate: 2e-3, augment: false}
