data:
  kind: idx
  public: false
  class_names: [cat, dog]
  nominal_size: 1000
finetune: {batch: 10, adaptive_clip: {quantile: 0.5, learning_rate: 0}}
