data:
  kind: idx
  public: false
  class_names: [cat, dog]
  nominal_size: 1000
privacy: {domain: d}
finetune: {batch: 100}
evaluate: {features: f.safetensors}
