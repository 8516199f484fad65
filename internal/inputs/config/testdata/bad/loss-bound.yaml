data:
  kind: idx
  public: false
  class_names: [cat, dog]
  nominal_size: 1000
finetune: {batch: 10, loss_bound: 0}
