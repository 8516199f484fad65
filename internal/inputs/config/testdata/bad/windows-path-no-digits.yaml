data:
  kind: folder
  folder: "C:\Users\new"
  class_names: [cat, dog]
  nominal_size: 1000
privacy:
  domain: pets
  epsilon: 8
