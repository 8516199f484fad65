data:
  kind: idx
  public: false
  class_names: [cat, dog]
  nominal_size: 1000
adapter: 4
