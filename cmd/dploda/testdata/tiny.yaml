# A run of about two seconds whose data are public.
name: tiny
data: {kind: drawn-private, public: true, train_images: 300, test_images: 60, nominal_size: 300, seed: 11}
base: testdata/base
mixture: {format: 3, share: 0.2, components: 1}
adapter: {rank: 1}
finetune:
  {batch: 32, steps: 8, clip: 1e-3, learning_rate: 0.03, final_learning_rate: 0.003, optimizer: dp-adam, adaptive_clip: {quantile: 0.5}}
sample: {images: 20, sampler: ddim, steps: 2, guidance: 0}
evaluate: {epochs: 1, batch: 16}
workers: {count: 2, threads: 1}
checkpoint_every: 3
