data:
  kind: folder
  folder: pictures
  class_names: [cat, dog]
  nominal_size: 0900
privacy:
  domain: pets
  epsilon: 8
