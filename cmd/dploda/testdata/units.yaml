# The private images of 60 people, five each.
name: units
data: {kind: idx, units: people.csv, nominal_size: 60, class_names: [cross, crescent, triangle, ring, spiral, arrow, star, hourglass, square, heart], skip_checks: [noise]}
mixture: {format: 3, share: 0.2, components: 1}
privacy: {domain: people}
adapter: {rank: 1}
finetune: {batch: 12, steps: 8, copies: 3, clip: 1e-3, learning_rate: 0.03, final_learning_rate: 0.003}
sample: {images: 20, sampler: ddim, steps: 2, guidance: 0}
workers: {count: 2, threads: 1}
checkpoint_every: 3
