data: {kind: idx, class_names: [a], units: patients.csv, nominal_size: 500}
finetune: {batch: 50}
privacy: {delta: 0.01}
