# No images, but a classifier trained on Fashion-MNIST itself by DP-SGD at ε = 10 (docs/evaluation.md#the-direct-classifier).
#   dploda run examples/fashion-mnist-direct.yaml --data DIR
name: fashion-mnist-direct
data:
  kind: idx
  public: true # real images may be shown, exact accuracies printed
  class_names: [top, trouser, pullover, dress, coat, sandal, shirt, sneaker, bag, boot]
  nominal_size: 60000
privacy:
  epsilon: 10
  delta: 1e-5
direct:
  image: [1, 28, 28]
finetune:
  batch: 1024
  steps: 700
  learning_rate: 0.015
  final_learning_rate: 0.0015
  ema: 0.98
  loss_bound: 3
