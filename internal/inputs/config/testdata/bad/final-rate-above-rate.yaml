data:
  kind: idx
  public: false
  class_names: [cat, dog]
  nominal_size: 1000
finetune:
  learning_rate: 0.01
  final_learning_rate: 0.02
