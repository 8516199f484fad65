// Embeddings and losses.
#pragma once
#include "pointwise.cuh"

// Embedding is a row of a table for each example.
struct Embedding {
    Tensor y; // the row, or its gradient
    float *table; // or its gradient
    const int *row; // of each example
    i64 stride; // of the gradients of two examples
    int examples, channels, rows;
};

KERNEL(embedding, 256, Embedding) {
    for (int i = blockIdx.x * 256 + threadIdx.x; i < a.examples * a.channels; i += gridDim.x * 256) {
        int example = i / a.channels, channel = i % a.channels;
        set(a.y, example, channel, a.table[(i64)a.row[example] * a.channels + channel]);
    }
}

// embedding_backward adds to the gradient of each example.
KERNEL(embedding_backward, 256, Embedding) {
    for (int i = blockIdx.x * 256 + threadIdx.x; i < a.examples * a.channels; i += gridDim.x * 256) {
        int example = i / a.channels, channel = i % a.channels;
        a.table[example * a.stride + (i64)a.row[example] * a.channels + channel] += get(a.y, example, channel);
    }
}

// embedding_summed adds the examples of a row to its gradient, in their order.
KERNEL(embedding_summed, 256, Embedding) {
    for (int i = blockIdx.x * 256 + threadIdx.x; i < a.rows * a.channels; i += gridDim.x * 256) {
        int row = i / a.channels, channel = i % a.channels;
        float sum = 0;
        for (int example = 0; example < a.examples; example++)
            if (a.row[example] == row) sum += get(a.y, example, channel);
        a.table[i] += sum;
    }
}

// SquaredError is weight·mean((x - z)²) of each example, and its gradient y by x.
struct SquaredError {
    Chunks y;
    Tensor x, z, weight;
    Tensor loss;     // or its gradient
    Divider example; // chunks
    int chunks;      // of a pixel
    int channels;
    float count; // of an example's numbers
};

// squared_error has a block for each example.
KERNEL(squared_error, 256, SquaredError) {
    const i64 first = (i64)blockIdx.x * a.example.divisor;
    float sum = 0;
    for (int i = threadIdx.x; i < a.example.divisor; i += 256) {
        float x[8], z[8];
        get8(a.x, 0, first + i, x);
        get8(a.z, 0, first + i, z);
        const int left = a.channels - 8 * (i % a.chunks);
#pragma unroll
        for (int j = 0; j < 8; j++)
            if (j < left) sum += (x[j] - z[j]) * (x[j] - z[j]);
    }
    sum = total(sum, [](float x, float y) { return x + y; });
    if (threadIdx.x == 0) set(a.loss, blockIdx.x, 0, get(a.weight, blockIdx.x, 0) * (sum / a.count));
}

KERNEL(squared_error_backward, 256, SquaredError) {
    each(a.y, [&](int row, int chunk, float v[8]) {
        const int i = row * a.chunks + chunk, example = divide(i, a.example);
        const float factor = get(a.weight, example, 0) * get(a.loss, example, 0) * (2 / a.count);
        float z[8];
        get8(a.x, 0, i, v);
        get8(a.z, 0, i, z);
#pragma unroll
        for (int j = 0; j < 8; j++) v[j] = (v[j] - z[j]) * factor;
    });
}

// softmax_row sets a row of p, by a warp, to the softmax of one of x. It returns the
// logarithm of Σ exp x.
__device__ inline float softmax_row(const Tensor &p, const Tensor &x, int row, int channels) {
    int lane = threadIdx.x % 32;
    float top = get(x, row, 0);
    for (int i = lane; i < channels; i += 32) top = fmaxf(top, get(x, row, i));
    top = over_warp(top, [](float x, float y) { return fmaxf(x, y); });
    float sum = 0;
    for (int i = lane; i < channels; i += 32) sum += expf(get(x, row, i) - top);
    sum = over_warp(sum, [](float x, float y) { return x + y; });
    for (int i = lane; i < channels; i += 32) set(p, row, i, expf(get(x, row, i) - top) / sum);
    return top + logf(sum);
}

// CrossEntropy is -weight·Σ target·log p of each example with p = softmax(logits), and
// its gradient by the logits.
struct CrossEntropy {
    Tensor logits; // or their gradient
    Tensor p, target, weight;
    Tensor loss; // or its gradient
    int examples, channels, accumulate;
};

// cross_entropy has a warp for each example.
KERNEL(cross_entropy, 256, CrossEntropy) {
    int example = blockIdx.x * 8 + threadIdx.x / 32;
    if (example >= a.examples) return;
    const float log_sum = softmax_row(a.p, a.logits, example, a.channels);
    float all = 0, chosen = 0;
    for (int i = threadIdx.x % 32; i < a.channels; i += 32) {
        const float target = get(a.target, example, i);
        all += target;
        chosen += target * get(a.logits, example, i);
    }
    const auto plus = [](float x, float y) { return x + y; };
    all = over_warp(all, plus);
    chosen = over_warp(chosen, plus);
    if (threadIdx.x % 32 == 0) set(a.loss, example, 0, get(a.weight, example, 0) * (all * log_sum - chosen));
}

// cross_entropy_backward has a warp for each example.
KERNEL(cross_entropy_backward, 256, CrossEntropy) {
    int example = blockIdx.x * 8 + threadIdx.x / 32;
    if (example >= a.examples) return;
    float all = 0;
    for (int i = threadIdx.x % 32; i < a.channels; i += 32) all += get(a.target, example, i);
    all = over_warp(all, [](float x, float y) { return x + y; });
    const float factor = get(a.weight, example, 0) * get(a.loss, example, 0);
    for (int i = threadIdx.x % 32; i < a.channels; i += 32) {
        float v = factor * (all * get(a.p, example, i) - get(a.target, example, i));
        set(a.logits, example, i, a.accumulate ? get(a.logits, example, i) + v : v);
    }
}
