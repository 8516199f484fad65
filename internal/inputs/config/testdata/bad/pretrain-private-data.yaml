data: {kind: idx, class_names: [a]}
