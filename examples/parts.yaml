# Drawn machine parts of 128x128 pixels as the private set at ε = 10, on a base's latents.
#   dploda pretrain examples/pretrain-surfaces.yaml --out bases/surfaces
#   dploda run examples/parts.yaml
name: parts
data:
  kind: drawn-parts
  public: true # real images may be shown, exact accuracies printed
  side: 128
  train_images: 12000
  test_images: 1200
base: bases/surfaces
privacy:
  epsilon: 10
  delta: 1e-5
prototypes:
  clusters: 6
  rounds: 4
  noise_multiplier: 3
  size: 16
finetune:
  batch: 384
  steps: 100
  learning_rate: 0.015
  final_learning_rate: 0.002
  ema: 0.92
sample:
  images: 1200
evaluate:
  hold_out: 0
  choose: last
  epochs: 8
  batch: 32
  augment: false
  baselines: false
workers:
  count: 2
  min: 2
  threads: 1
