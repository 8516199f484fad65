# The default method, as this command writes it. Run init on your own images, so that the settings fit them:
#   dploda init pictures --nominal-size 5000 --encoder none
# 'dploda plan FILE' forecasts this run, and 'dploda run FILE' starts or resumes it.
name: "pictures"
# The synthetic images have the base's size, 32x32 pixels; 'dploda init --size' sets another.
privacy:
  epsilon: 8 # A smaller epsilon protects better: 1 is strong, and 10 is weak.
  delta: 1e-05 # Delta must be well below 1/nominal_size.
  # The data domain holds the budget of all runs on these images, trials included.
  domain: "pictures"
data:
  kind: folder
  folder: "pictures"
  public: false # Set this to true only if anybody may see the images.
  # 'init' read these keys off the folder, and they will be public: kind, folder, split,
  # class_names, transform and, above, image.
  split:
    train: "."
  # The classes are listed in the order of their labels. This list is public, and outside epsilon.
  class_names: ["benign", "malignant"]
  # This is the declared number of images. It is public, and a rough figure is enough.
  nominal_size: 5000
  # The unit of privacy is one image. If a person has several, see the unit flags in 'dploda init --help'.
  # These steps bring every image to one shape. Sizes are [height, width].
  transform:
    upright: true # Images are turned as their EXIF data say.
    channels: rgb # Every image is converted to this, which is grey or rgb.
    resize: [32, 32] # Every image is scaled to fit this size.
    keep_proportions: true # Margins are filled with the median colours of an image's edges.
    max_stretch: 25 # An image is stretched instead, if this percentage is enough.
  # unusable: leave_out # Without this key, a file that cannot be read stops the run.
sample:
  images: 2000 # More synthetic images cost time but no privacy.

# ---- The values below this line are tuned for those above. You need not change them. ----

  sampler: ddpm
  steps: 1
  refine_noise: 0.4 # One more step from this noise removes the artefacts of steering.
  steer_again: true # More steering then restores the detail. Without these two lines, sampling is faster.

# This public model is fine-tuned; 'dploda bases' lists others. It must never have seen
# your images: hf:google/ddpm-cifar10-32, for one, is not public for CIFAR-10.
base: "builtin:general" # It was trained on "drawn-scenes".

# A private mixture of Gaussians gives each image its layout, colours and class. The adapted
# network then refines it (docs/method.md#the-mixture).
mixture:
  format: 6 # The version of the method keeps this config's results the same in later releases.
  share: 0.329 # The mixture gets this fraction of the privacy budget.
  noise: 0.4 # With more noise on the mixture's samples, the network changes them more.

# Private texture statistics and a private classifier steer each image toward its class (docs/method.md#the-guide).
guide:
  format: 6
  share: 0.656 # The guide gets this fraction, and the adapters what is left.

# The score tells you whether the run worked. It is a noisy count of the real images, unseen in
# training, that a classifier gets right after learning from the synthetic ones.
score:
  held_out: 0.05 # This fraction of the data is kept out of training.
  parallel: true # No other phase reads these images, so the score has all of epsilon and takes none from them.
  epsilon: 0.5 # This counts only where the score cannot be parallel, as under replace-one.

adapter:
  kind: loda
  rank: 4 # A higher rank can learn more, but takes up more noise.
  alpha: 4 # The adapters' output is scaled by alpha/rank.
  targets: ["conv"]

finetune:
  batch: 96 # A larger batch has less noise for each image, and takes longer.
  steps: 24
  copies: 1 # Each gradient is averaged over this many draws, which costs time but no privacy.
  clip: 0.001 # This norm is far below that of the gradients, so all examples count alike.
  learning_rate: 0.011
  final_learning_rate: 0.0011
  beta1: 0.8
  ema: 0.7
  time_range: [0, 0.17] # Only this part of the diffusion is trained; 1 is pure noise.
  time_power: 1.25 # Above 1, low noise levels are trained more often than high ones.

evaluate:
  augment_skip: 0.5 # This fraction of the images is not augmented, and keeps its sharp textures.
  label_smoothing: 1e-09 # This avoids subnormal gradients, which are slow.
  epochs: 20
  batch: 32
  replicas: 8 # This many workers can share the training.
  learning_rate: 0.002

workers:
  count: 1 # One worker uses all cores. The number of workers does not change the result.

# Keys that are left out have defaults; 'dploda run FILE --dry-run' prints them all.
