// The ops of a transformer, but for its products and its attention. A sequence is a tensor whose
// rows are the tokens of all examples.
#pragma once
#include "attention.cuh"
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

// LayerNorm has a warp for each token. y is the result, or its gradient. An example's row of stats
// has each token's mean and 1/√(variance + eps).
struct LayerNorm {
    Tensor x, y, dx, stats;
    int rows, tokens; // of all examples; of one
    float eps;
    int accumulate;
};

// each_octet gives a lane of the warp its octets of a token.
template <class F>
__device__ inline void each_octet(const Tensor &x, int row, F f) {
    for (int octet = threadIdx.x % 32; 8 * octet < x.stride; octet += 32) {
        float v[8];
        get8(x, row, octet, v);
        f(octet, v);
    }
}

__device__ inline float warp_sum(float x) { return over_warp(x, [](float x, float y) { return x + y; }); }

KERNEL(layer_norm, 256, LayerNorm) {
    const int row = blockIdx.x * 8 + threadIdx.x / 32;
    if (row >= a.rows) return;
    float sum = 0, squares = 0;
    each_octet(a.x, row, [&](int, float v[8]) {
        for (int j = 0; j < 8; j++) sum += v[j];
    });
    const float mean = warp_sum(sum) / a.x.stride;
    each_octet(a.x, row, [&](int, float v[8]) {
        for (int j = 0; j < 8; j++) squares += (v[j] - mean) * (v[j] - mean);
    });
    const float scale = 1 / sqrtf(warp_sum(squares) / a.x.stride + a.eps);
    each_octet(a.x, row, [&](int octet, float v[8]) {
        for (int j = 0; j < 8; j++) v[j] = (v[j] - mean) * scale;
        set8(a.y, row, octet, v);
    });
    if (threadIdx.x % 32 < 2) set(a.stats, row / a.tokens, row % a.tokens * 2 + threadIdx.x % 2, threadIdx.x % 2 ? scale : mean);
}

KERNEL(layer_norm_backward, 256, LayerNorm) {
    const int row = blockIdx.x * 8 + threadIdx.x / 32;
    if (row >= a.rows) return;
    const float mean = get(a.stats, row / a.tokens, row % a.tokens * 2), scale = get(a.stats, row / a.tokens, row % a.tokens * 2 + 1);
    float sum = 0, dot = 0;
    each_octet(a.x, row, [&](int octet, float x[8]) {
        float dy[8];
        get8(a.y, row, octet, dy);
        for (int j = 0; j < 8; j++) sum += dy[j], dot += dy[j] * ((x[j] - mean) * scale);
    });
    sum = warp_sum(sum) / a.x.stride, dot = warp_sum(dot) / a.x.stride;
    each_octet(a.x, row, [&](int octet, float x[8]) {
        float dy[8], dx[8] = {};
        get8(a.y, row, octet, dy);
        if (a.accumulate) get8(a.dx, row, octet, dx);
        for (int j = 0; j < 8; j++) dx[j] += scale * (dy[j] - sum - (x[j] - mean) * scale * dot);
        set8(a.dx, row, octet, dx);
    });
}

// Mix makes token r of y from those of x, token t with the weight r·row_step + t·token_step.
struct Mix {
    Octets y;
    Tensor x;
    const float *weights;
    int rows, tokens, row_step, token_step;
};

KERNEL(mix_tokens, 256, Mix) {
    const int octets = a.x.stride / 8;
    each(a.y, [&](int i, float v[8]) {
        const int row = i / octets % a.rows, example = i / octets / a.rows;
        for (int j = 0; j < 8; j++) v[j] = 0;
        for (int t = 0; t < a.tokens; t++) {
            const float weight = a.weights[row * a.row_step + t * a.token_step];
            if (weight == 0) continue;
            float x[8];
            get8(a.x, example * a.tokens + t, i % octets, x);
            for (int j = 0; j < 8; j++) v[j] += weight * x[j];
        }
    });
}
