// The ops of a transformer, but for its products and its attention. A sequence is a tensor whose
// rows are the tokens of all examples.
#pragma once
#include "pointwise.cuh"

__device__ inline float normal_below(float x) { return 0.5f * erfcf(-0.70710678f * x); }
__device__ inline float normal_density(float x) { return 0.39894228f * power_of_two(-0.72134752f * x * x); }

KERNEL(gelu, 256, Pointwise) { map(a, [](float x) { return x * normal_below(x); }); }
KERNEL(gelu_backward, 256, Pointwise) { map2(a, [](float dy, float x) { return dy * (normal_below(x) + x * normal_density(x)); }); }
KERNEL(product_of_two, 256, Pointwise) { map2(a, [](float x, float z) { return x * z; }); }

// Patches relates an image to the tokens of its squares.
struct Patches {
    Tensor tokens, image;
    int examples, channels, height, width;
    int size, skip; // pixels of a side; tokens before the first patch
};

// patches sets all numbers of the tokens.
KERNEL(patches, 256, Patches) {
    const int across = a.width / a.size, count = a.skip + a.height / a.size * across, area = a.size * a.size;
    for (int i = blockIdx.x * 256 + threadIdx.x; i < a.examples * count * a.tokens.stride; i += gridDim.x * 256) {
        const int row = i / a.tokens.stride, feature = i % a.tokens.stride, patch = row % count - a.skip;
        const int y = patch / across * a.size + feature % area / a.size, x = patch % across * a.size + feature % a.size;
        const bool inside = patch >= 0 && feature < a.channels * area;
        set(a.tokens, row, feature, inside ? get(a.image, (row / count * a.height + y) * a.width + x, feature / area) : 0);
    }
}

// patches_backward sets the image.
KERNEL(patches_backward, 256, Patches) {
    const int across = a.width / a.size, count = a.skip + a.height / a.size * across;
    for (int i = blockIdx.x * 256 + threadIdx.x; i < a.examples * a.height * a.width * a.channels; i += gridDim.x * 256) {
        const int pixel = i / a.channels, channel = i % a.channels, x = pixel % a.width, y = pixel / a.width % a.height;
        const int row = pixel / (a.width * a.height) * count + a.skip + y / a.size * across + x / a.size;
        set(a.image, pixel, channel, get(a.tokens, row, (channel * a.size + y % a.size) * a.size + x % a.size));
    }
}

// LayerNorm has a warp for each token or pixel. y is the result, or its gradient.
struct LayerNorm {
    Tensor x, y, dx;
    Tensor stats;              // each token's mean and 1/√(variance + eps), by example; if absent, the backward pass finds them again
    const float *gamma, *beta; // may be null
    int rows, tokens;          // of all examples; of one
    int channels;
    float eps;
    int accumulate;
};

// each_chunk gives a lane of the warp its chunks of a row of x, and the number of channels in each.
template <class F>
__device__ inline void each_chunk(const LayerNorm &a, int row, F f) {
    for (int chunk = threadIdx.x % 32; 8 * chunk < a.channels; chunk += 32) {
        float v[8];
        get8(a.x, row, chunk, v);
        f(chunk, v, a.channels - 8 * chunk);
    }
}

__device__ inline float channel_mean(const LayerNorm &a, float sum) { return over_warp(sum, [](float x, float y) { return x + y; }) / a.channels; }

__device__ inline void moments(const LayerNorm &a, int row, float &mean, float &scale) {
    float sum = 0, squares = 0;
    each_chunk(a, row, [&](int, float v[8], int n) {
        for (int j = 0; j < 8; j++) sum += j < n ? v[j] : 0;
    });
    mean = channel_mean(a, sum);
    each_chunk(a, row, [&](int, float v[8], int n) {
        for (int j = 0; j < 8; j++) squares += j < n ? (v[j] - mean) * (v[j] - mean) : 0;
    });
    scale = 1 / sqrtf(channel_mean(a, squares) + a.eps);
}

KERNEL(layer_norm, 256, LayerNorm) {
    const int row = blockIdx.x * 8 + threadIdx.x / 32;
    if (row >= a.rows) return;
    float mean, scale;
    moments(a, row, mean, scale);
    each_chunk(a, row, [&](int chunk, float v[8], int n) {
        for (int j = 0; j < 8; j++) {
            v[j] = (v[j] - mean) * scale;
            if (a.gamma && j < n) v[j] = fmaf(a.gamma[8 * chunk + j], v[j], a.beta[8 * chunk + j]);
        }
        set8(a.y, row, chunk, v);
    });
    if (a.stats.data && threadIdx.x % 32 < 2) set(a.stats, row / a.tokens, row % a.tokens * 2 + threadIdx.x % 2, threadIdx.x % 2 ? scale : mean);
}

KERNEL(layer_norm_backward, 256, LayerNorm) {
    const int row = blockIdx.x * 8 + threadIdx.x / 32;
    if (row >= a.rows) return;
    float mean, scale, sum = 0, dot = 0;
    if (a.stats.data)
        mean = get(a.stats, row / a.tokens, row % a.tokens * 2), scale = get(a.stats, row / a.tokens, row % a.tokens * 2 + 1);
    else
        moments(a, row, mean, scale);
    // before makes x the normalised numbers, and dy their gradient.
    const auto before = [&](int chunk, float x[8], float dy[8], int n) {
        get8(a.y, row, chunk, dy);
        for (int j = 0; j < 8; j++) x[j] = j < n ? (x[j] - mean) * scale : 0, dy[j] = j >= n ? 0 : a.gamma ? a.gamma[8 * chunk + j] * dy[j] : dy[j];
    };
    each_chunk(a, row, [&](int chunk, float x[8], int n) {
        float dy[8];
        before(chunk, x, dy, n);
        for (int j = 0; j < 8; j++) sum += dy[j], dot += dy[j] * x[j];
    });
    sum = channel_mean(a, sum), dot = channel_mean(a, dot);
    each_chunk(a, row, [&](int chunk, float x[8], int n) {
        float dy[8], dx[8] = {};
        before(chunk, x, dy, n);
        if (a.accumulate) get8(a.dx, row, chunk, dx);
        for (int j = 0; j < 8; j++) dx[j] += scale * (dy[j] - sum - x[j] * dot);
        set8(a.dx, row, chunk, dx);
    });
}

// Mix makes token r of y from those of x, token t with the weight r·row_step + t·token_step.
struct Mix {
    Chunks y;
    Tensor x;
    const float *weights;
    int rows, tokens, row_step, token_step;
};

KERNEL(mix_tokens, 256, Mix) {
    each(a.y, [&](int token, int chunk, float v[8]) {
        const int row = token % a.rows, example = token / a.rows;
        for (int j = 0; j < 8; j++) v[j] = 0;
        for (int t = 0; t < a.tokens; t++) {
            const float weight = a.weights[row * a.row_step + t * a.token_step];
            if (weight == 0) continue;
            float x[8];
            get8(a.x, example * a.tokens + t, chunk, x);
            for (int j = 0; j < 8; j++) v[j] += weight * x[j];
        }
    });
}
