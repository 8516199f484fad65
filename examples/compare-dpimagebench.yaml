# One row by DPImageBench's protocol, for a GPU: batches of 4,096 for 150 epochs with 32 draws an
# image; 60,000 synthetic images, of which 5,000 choose the epoch; the mean of the classifiers.
# It has ResNet, WRN and ResNeXt. The nearest here are WRN-16-4 with group normalisation and the
# small CNN, and base and diffusion objective are ours: say so beside the figure.
#   dploda compare examples/compare-dpimagebench.yaml --data DIR
name: dpimagebench
data:
  kind: idx
  public: true
  class_names: ["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"]
  nominal_size: 60000
base: builtin:omniglot
methods: [loda]
epsilons: [1, 10]
shares: [1]
seeds: 1
training: {batch: 4096, steps: 2200, copies: 32}
sample: {images: 60000, steps: 50}
evaluate: {classifiers: [wrn-16-4, cnn], hold_out: 0.08334, choose: best, epochs: 50, batch: 128}
