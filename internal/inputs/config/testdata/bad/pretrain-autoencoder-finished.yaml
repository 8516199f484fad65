data: {kind: drawn-surfaces, public: true}
autoencoder: {from: vae, factor: 8}
unet: {sample_size: 14, block_out_channels: [32], down_block_types: [DownBlock2D], up_block_types: [UpBlock2D]}
