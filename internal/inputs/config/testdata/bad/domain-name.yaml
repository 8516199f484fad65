data: {kind: idx, class_names: [a], nominal_size: 500}
finetune: {batch: 3}
privacy:
  domain: ../patients
