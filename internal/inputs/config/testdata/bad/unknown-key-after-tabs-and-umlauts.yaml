name: x
data: {class_names: [Käse, Öl], kimd: idx}
