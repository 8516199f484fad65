name: x
data:
