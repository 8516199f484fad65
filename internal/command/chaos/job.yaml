# What 'dploda chaos' lets a cluster do again and again. The data are public.
name: chaos
data: {kind: drawn-private, public: true, train_images: 1000, test_images: 60, nominal_size: 1000, seed: 11}
base: builtin:demo
mixture: {format: 3, share: 0.2, components: 1}
adapter: {rank: 1}
finetune:
  {batch: 32, steps: 100, clip: 1e-3, learning_rate: 0.03, final_learning_rate: 0.003, optimizer: dp-adam, adaptive_clip: {quantile: 0.5}}
sample: {images: 100, sampler: ddim, steps: 4, guidance: 0}
evaluate: {epochs: 1, batch: 16}
workers: {count: 2, threads: 1}
checkpoint_every: 5
