prototypes: {clusters: 2, rounds: 2, noise_multiplier: 2, size: 8}
