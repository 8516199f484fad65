data: {kind: idx, class_names: [cat], nominal_size: 500, table: {file: a.csv, image: id, label: dx}}
