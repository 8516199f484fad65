data:
  kind: drawn-private
