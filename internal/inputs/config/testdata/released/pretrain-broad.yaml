data: {kind: idx, public: true, images: [a], labels: [b], class_names: [cat, dog, oak]}
start: other
classes: broad
broad_classes: [[cat, dog], [oak]]
unet: {sample_size: [14, 28], block_out_channels: [16, 32], down_block_types: [DownBlock2D, AttnDownBlock2D], up_block_types: [AttnUpBlock2D, UpBlock2D]}
codec: {unshuffle: 2}
prototype_channel: true
train: {images: 100000, prototype_clusters: 3, handwriting: {copies: 2, ink: 1, ink_box: 0.8}}
