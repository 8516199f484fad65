data: {kind: strip, class_names: [cat, dog], nominal_size: 500, images: [a.png]}
