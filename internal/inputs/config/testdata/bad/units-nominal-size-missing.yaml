data:
  kind: idx
  class_names: [a]
  units: patients.csv
