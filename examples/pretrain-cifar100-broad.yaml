# First step of a public base for RGB 32x32 images: CIFAR-100 under its twenty
# superclasses. The second is pretrain-cifar100.yaml.
#   dploda pretrain examples/pretrain-cifar100-broad.yaml --data DIR --out bases/cifar100-broad
# DIR holds train-1.png, the images one below another, train-1-labels-idx1-ubyte.gz
# and classes.txt.
# Cost: 3.4 ms of one core an image on an AMD EPYC with AVX2, so 9 minutes on
# two cores that have nothing else to do. More images and a wider network make a better
# base, in as much more time.
name: cifar100-broad
seed: 1
data:
  kind: strip
  public: true
  images: [train-1.png]
  labels: [train-1-labels-idx1-ubyte.gz]
classes: broad
broad_classes:
  - [beaver, dolphin, otter, seal, whale]
  - [aquarium_fish, flatfish, ray, shark, trout]
  - [orchid, poppy, rose, sunflower, tulip]
  - [bottle, bowl, can, cup, plate]
  - [apple, mushroom, orange, pear, sweet_pepper]
  - [clock, keyboard, lamp, telephone, television]
  - [bed, chair, couch, table, wardrobe]
  - [bee, beetle, butterfly, caterpillar, cockroach]
  - [bear, leopard, lion, tiger, wolf]
  - [bridge, castle, house, road, skyscraper]
  - [cloud, forest, mountain, plain, sea]
  - [camel, cattle, chimpanzee, elephant, kangaroo]
  - [fox, porcupine, possum, raccoon, skunk]
  - [crab, lobster, snail, spider, worm]
  - [baby, boy, girl, man, woman]
  - [crocodile, dinosaur, lizard, snake, turtle]
  - [hamster, mouse, rabbit, shrew, squirrel]
  - [maple_tree, oak_tree, palm_tree, pine_tree, willow_tree]
  - [bicycle, bus, motorcycle, pickup_truck, train]
  - [lawn_mower, rocket, streetcar, tank, tractor]
codec:
  unshuffle: 2 # the network sees 16x16 pixels of 12 channels: a quarter of the work
unet:
  sample_size: 16
  block_out_channels: [32, 64]
  layers_per_block: 1
  down_block_types: [DownBlock2D, AttnDownBlock2D]
  up_block_types: [AttnUpBlock2D, UpBlock2D]
  norm_num_groups: 8
  attention_head_dim: 64 # one head
prototype_channel: true
prediction: v
schedule: cosine
train:
  images: 300000
  batch: 128
  learning_rate: 1.5e-3
  weight_decay: 0.01
  ema: 0.999
  warmup: 200
