guide: {format: 6, share: 0.2, steps: 15, encoder: random, linear_share: 0.4}
score: {held_out: 0.2, parallel: true}
