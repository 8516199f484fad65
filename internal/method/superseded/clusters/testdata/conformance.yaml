teacher: {epsilon: 5, steps: 2}
distill: {epsilon: 10, clusters: 2, rounds: 2, per_class: 2, steps: 10}
