labels: {share: 0.2}
mixture: {format: 6, share: 0.3}
guide: {format: 6, share: 0.4, steps: 5}
data:
  kind: folder
  class_names: [a, b, c]
  nominal_size: 300
  skip_checks: [empty_class, noise]
  table: {file: metadata.csv, image: file_name, label: label}
  attributes:
    - {column: sex, kind: category, values: [female, male]}
    - {column: findings, kind: list, values: [Effusion, Mass], separator: "|", none: No Finding}
