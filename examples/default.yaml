# The default method, as this command writes it for colour images of 32 pixels. Run init on your own images:
#   dploda init pictures --nominal-size 5000 --encoder none
# 'dploda plan FILE' forecasts this run, and 'dploda run FILE' starts or resumes it.
name: "pictures"

# A smaller epsilon protects better: 1 is strong, and 10 is weak. Delta must be well below 1/nominal_size.
# The data domain holds the budget of all runs on these images, trials included.
privacy: {epsilon: 8, delta: 1e-05, domain: "pictures"}

data:
  kind: folder
  folder: "pictures"
  public: false # Set this to true only if anybody may see the images.
  # 'init' read these keys off the folder, and they will be public: kind, folder, split,
  # class_names, transform and, below, image.
  split: {train: "."}
  # The classes are listed in the order of their labels. This list is public: epsilon does not cover it.
  class_names: ["benign", "malignant"]
  # This is the declared number of images. It is public, and a rough figure is enough.
  nominal_size: 5000
  # The unit of privacy is one image. If a person has several, see the unit flags in 'dploda init --help'.
  # These steps bring every image to one shape (docs/data.md). Sizes are [height, width].
  transform: {upright: true, channels: rgb, resize: [32, 32], keep_proportions: true, max_stretch: 25}
  # unusable: leave_out # Without this key, a file that cannot be read stops the run.

# The synthetic images have the base's size, 32x32 pixels; 'dploda init --size' sets another.
sample: {images: 2000} # 'dploda sample' draws more at any time, which costs no privacy.

# This public model is fine-tuned; 'dploda bases' lists others. It must never have seen
# your images: hf:google/ddpm-cifar10-32, for one, is not public for CIFAR-10.
base: "builtin:general" # It was trained on "drawn-scenes".

# Keys that are left out get values that are tuned for those above; 'dploda run FILE --dry-run' prints them.
# A key that you write holds as it is, such as finetune: {steps: 50}.
defaults: tuned
# A private mixture of Gaussians gives each image its layout and colours (docs/method.md#the-mixture).
mixture: {}
# Private statistics and a noised classifier steer each image toward its class (docs/method.md#the-guide).
guide: {}
# DP-SGD fine-tunes the base's adapters (docs/method.md#the-adapters).
finetune: {}

# The score tells you whether the run worked. It is a noisy count of the real images, unseen in
# training, that a classifier gets right after learning from the synthetic ones.
# The fraction held_out of the data is kept out of training for it.
# With parallel: true it takes no privacy budget from training. Its epsilon is used only if it cannot be parallel.
score: {held_out: 0.05, parallel: true, epsilon: 0.5}
