// The ops of a transformer whose tokens are the pixels of an image, but for its products and its softmax.
#pragma once
#include "tokens.cuh"

// Pixelwise has a warp for each pixel. y is the result, or its gradient.
struct Pixelwise {
    Tensor x, y, dx;
    const float *gamma, *beta; // may be null
    int rows, channels;        // pixels of all examples; of y
    float eps;
    int accumulate;
};

// Normal gives the channels of a pixel mean 0 and variance 1.
struct Normal {
    const Pixelwise &a;
    int row;
    float mean, scale;

    // average is that of f over the channels.
    template <class F>
    __device__ inline float average(F f) const {
        float sum = 0;
        for (int i = threadIdx.x % 32; i < a.channels; i += 32) sum += f(i);
        return warp_sum(sum) / a.channels;
    }
    __device__ inline float operator()(int i) const { return (get(a.x, row, i) - mean) * scale; }
    __device__ inline Normal(const Pixelwise &of, int pixel) : a(of), row(pixel), mean(0), scale(1) {
        mean = average([&](int i) { return get(a.x, row, i); });
        scale = 1 / sqrtf(average([&](int i) { return (*this)(i) * (*this)(i); }) + a.eps);
    }
};

KERNEL(channel_norm, 256, Pixelwise) {
    const int row = blockIdx.x * 8 + threadIdx.x / 32;
    if (row >= a.rows) return;
    const Normal normal(a, row);
    for (int i = threadIdx.x % 32; i < a.channels; i += 32) set(a.y, row, i, a.gamma ? fmaf(a.gamma[i], normal(i), a.beta[i]) : normal(i));
}

KERNEL(channel_norm_backward, 256, Pixelwise) {
    const int row = blockIdx.x * 8 + threadIdx.x / 32;
    if (row >= a.rows) return;
    const Normal normal(a, row);
    const auto g = [&](int i) { return a.gamma[i] * get(a.y, row, i); };
    const float offset = normal.average(g), slope = normal.average([&](int i) { return g(i) * normal(i); });
    for (int i = threadIdx.x % 32; i < a.channels; i += 32)
        set(a.dx, row, i, (a.accumulate ? get(a.dx, row, i) : 0) + normal.scale * (g(i) - offset - normal(i) * slope));
}

KERNEL(geglu, 256, Pixelwise) {
    const int row = blockIdx.x * 8 + threadIdx.x / 32;
    for (int i = threadIdx.x % 32; i < a.channels && row < a.rows; i += 32) {
        const float gate = get(a.x, row, a.channels + i);
        set(a.y, row, i, get(a.x, row, i) * gate * normal_below(gate));
    }
}

KERNEL(geglu_backward, 256, Pixelwise) {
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

// causal_softmax is softmax over the keys up to each query's own; the others get probability 0.
KERNEL(causal_softmax, 256, Rows) {
    const int row = blockIdx.x * 8 + threadIdx.x / 32, seen = row % a.channels + 1;
    if (row >= a.rows) return;
    softmax_row(a.p, a.p, row, seen);
    for (int i = seen + threadIdx.x % 32; i < a.channels; i += 32) set(a.p, row, i, 0);
}
