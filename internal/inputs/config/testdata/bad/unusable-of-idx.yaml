data: {kind: idx, unusable: leave_out, class_names: [cat, dog], nominal_size: 500}
