data: {kind: drawn-public, public: true}
unet: {sample_size: 28, block_out_channels: [16, 32], down_block_types: [DownBlock2D, DownBlock2D], up_block_types: [UpBlock2D, UpBlock2D]}
