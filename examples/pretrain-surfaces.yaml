# A public base for grey images of 128x128 pixels: an autoencoder, then a network on its latents.
#   dploda pretrain examples/pretrain-surfaces.yaml --out bases/surfaces
name: drawn-surfaces
data:
  kind: drawn-surfaces # textures, shapes and plates drawn by code
  public: true
  side: 128
  train_images: 9000
  classes: 180
  seed: 7
autoencoder:
  factor: 4 # latents of 32x32
  latent_channels: 4
  crops: 80000
unet:
  sample_size: 16 # the latents, pixel-unshuffled by 2
  block_out_channels: [48, 64]
  layers_per_block: 1
  down_block_types: [DownBlock2D, AttnDownBlock2D]
  up_block_types: [AttnUpBlock2D, UpBlock2D]
  norm_num_groups: 8
  attention_head_dim: 64 # one head
codec:
  unshuffle: 2
train:
  images: 256000
  batch: 32
  optimizer: muon
  learning_rate: 4e-3
  weight_decay: 0.05
  zero_init: true
  ema: 0.995
