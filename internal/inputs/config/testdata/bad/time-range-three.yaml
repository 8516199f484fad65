data:
  kind: idx
  public: false
  class_names: [cat, dog]
  nominal_size: 1000
finetune:
  time_range: [0, 0.1, 1]
