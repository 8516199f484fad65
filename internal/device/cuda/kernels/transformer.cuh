// The ops of a transformer whose tokens are the pixels of an image, but for those that it shares with tokens.cuh.
#pragma once
#include "tokens.cuh"

// Gated has a warp for each pixel. y is the result, or its gradient.
struct Gated {
    Tensor x, y, dx;
    int rows, channels; // pixels of all examples; of y
};

KERNEL(geglu, 256, Gated) {
    const int row = blockIdx.x * 8 + threadIdx.x / 32;
    for (int i = threadIdx.x % 32; i < a.channels && row < a.rows; i += 32) {
        const float gate = get(a.x, row, a.channels + i);
        set(a.y, row, i, get(a.x, row, i) * gate * normal_below(gate));
    }
}

KERNEL(geglu_backward, 256, Gated) {
    const int row = blockIdx.x * 8 + threadIdx.x / 32;
    for (int i = threadIdx.x % 32; i < a.channels && row < a.rows; i += 32) {
        const float gate = get(a.x, row, a.channels + i), below = normal_below(gate), dy = get(a.y, row, i);
        set(a.dx, row, i, dy * gate * below);
        set(a.dx, row, a.channels + i, dy * get(a.x, row, i) * (below + gate * normal_density(gate)));
    }
}

// Sequence gives each example its row of a table [row][token][channel].
struct Sequence {
    Tensor y;
    const float *table;
    const int *row;
    int examples, tokens, channels;
};

KERNEL(sequence, 256, Sequence) {
    const int size = a.tokens * a.channels;
    for (int i = blockIdx.x * 256 + threadIdx.x; i < a.examples * size; i += gridDim.x * 256)
        set(a.y, i / a.channels, i % a.channels, a.table[(i64)a.row[i / size] * size + i % size]);
}
