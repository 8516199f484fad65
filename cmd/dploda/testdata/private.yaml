# The same on files whose images nobody declared public.
name: private
data: {kind: idx, nominal_size: 300, class_names: [cross, crescent, triangle, ring, spiral, arrow, star, hourglass, square, heart], skip_checks: [noise]}
privacy: {domain: patients}
mixture: {format: 3, share: 0.2, components: 1}
adapter: {rank: 1, targets: [conv_out]}
finetune: {batch: 32, steps: 8, clip: 1e-3, learning_rate: 0.03, final_learning_rate: 0.003}
sample: {images: 20, sampler: ddim, steps: 2, guidance: 0}
workers: {count: 2, threads: 1}
checkpoint_every: 3
