data:
  kind: idx
  public: false
  class_names: [cat, dog]
  nominal_size: 1000
name: ../x
