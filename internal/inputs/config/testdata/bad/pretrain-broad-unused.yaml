data: {kind: drawn-public, public: true}
broad_classes: [[a, b], [c]]
unet: {sample_size: 14, block_out_channels: [32], down_block_types: [DownBlock2D], up_block_types: [UpBlock2D]}
