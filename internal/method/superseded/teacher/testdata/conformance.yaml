teacher: {epsilon: 10, steps: 2, public_images: if-alike, least_likeness: 0.3}
