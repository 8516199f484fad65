data: &d
  kind: idx
