data: {kind: folder, class_names: [cat], nominal_size: 500, table: {file: a.csv, label: dx}}
