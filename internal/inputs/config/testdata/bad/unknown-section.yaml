datas:
  kind: idx
