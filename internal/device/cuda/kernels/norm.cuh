// Group norm with an optional SiLU.
#pragma once
#include "sum.cuh"

// Norm describes both directions. A block does some chunks of an example's channels,
// which hold whole groups.
struct Norm {
    Tensor x, y, dx; // y is the result, or its gradient
    Tensor stats;    // mean and 1/√(variance + eps) of each group
    const float *gamma, *beta;
    Parts dgamma, dbeta;
    int pixels, channels, width; // of a group
    int chunks;                  // of a block
    float eps;
    int silu, accumulate;
};

// pieces is a thread's share of a tensor of this type as one of its own: row i is the
// chunk of its pixel i. If kept, it begins to copy them to shared memory, where the
// thread reads them more than once, and moves room behind them.
template <int type, bool kept>
__device__ inline Tensor pieces(const Norm &a, const Share &s, const Tensor &t, char *&room) {
    const int size = type == F32 ? 4 : 2, distance = s.rows * t.stride, apart = 256 * 8;
    char *from = (char *)t.data + (((i64)blockIdx.y * a.pixels + s.row) * t.stride + 8 * (blockIdx.x * a.chunks + s.chunk)) * size;
    if (!kept) return {from, distance, type};
    char *to = room + threadIdx.x * 8 * size;
    for (int i = 0; i < s.count; i++)
#pragma unroll
        for (int half = 0; half < 8 * size; half += 16) cp_async(to + i * apart * size + half, from + (i64)i * distance * size + half, 16);
    room += (a.pixels + s.rows - 1) / s.rows * apart * size;
    return {to, apart, type};
}

// by_group sets the values of 8 channels, from the given one on, to those of their
// groups. Channels that do not exist get any.
template <class F>
__device__ inline void by_group(const Norm &a, int channel, int channels, float v[8], F value) {
    int group = channel / a.width;
    float x = 0;
#pragma unroll
    for (int i = 0; i < 8; i++) {
        if (channel + i >= group * a.width && channel + i < channels) x = value(group++);
        v[i] = x;
    }
}

// over_groups gives each of 8 channels value(group, mean), where mean is that of the
// numbers of a group which the block's threads have in v, each weighted by its
// channel's weight. It leaves the sums of each channel in shared memory.
template <class Weight, class Value>
__device__ inline void over_groups(const Norm &a, const Share &s, float v[8], Weight weight, Value value) {
    const int first = 8 * blockIdx.x * a.chunks, channels = min(8 * a.chunks, a.channels - first);
    float *sums = (float *)shared_memory, *groups = sums + 8 * a.chunks;
    __syncthreads(); // an earlier call's numbers have been read
    add_shares(sums, v, a.chunks);
    for (int g = threadIdx.x; g < channels / a.width; g += 256) {
        float sum = 0;
        for (int i = g * a.width; i < (g + 1) * a.width; i++) sum += weight(first + i) * sums[i];
        groups[g] = value(first / a.width + g, sum / (a.width * a.pixels));
    }
    __syncthreads();
    by_group(a, 8 * s.chunk, channels, v, [&](int g) { return groups[g]; });
}

// parameter reads 8 channels of gamma or beta.
__device__ inline void parameter(const Norm &a, int channel, const float *p, float v[8]) {
#pragma unroll
    for (int i = 0; i < 8; i++) v[i] = channel + i < a.channels ? p[channel + i] : 0;
}

template <int type, bool kept>
__device__ inline void norm(const Norm &a) {
    const Share s = share(a.chunks, a.pixels);
    const int channel = 8 * (blockIdx.x * a.chunks + s.chunk), example = blockIdx.y;
    const auto one = [](int) { return 1.0f; };
    char *room = (char *)shared_memory + shares_bytes;
    Tensor x = pieces<type, kept>(a, s, a.x, room), y = pieces<type, false>(a, s, a.y, room);
    cp_async_commit();
    cp_async_wait<0>();
    float v[8], mean[8] = {0, 0, 0, 0, 0, 0, 0, 0}, scale[8] = {0, 0, 0, 0, 0, 0, 0, 0}, beta[8];
    for (int p = 0; p < s.count; p++) {
        get8(x, p, 0, v);
#pragma unroll
        for (int i = 0; i < 8; i++) mean[i] += v[i];
    }
    over_groups(a, s, mean, one, [&](int group, float mean) {
        set(a.stats, example, 2 * group, mean);
        return mean;
    });
    for (int p = 0; p < s.count; p++) {
        get8(x, p, 0, v);
#pragma unroll
        for (int i = 0; i < 8; i++) scale[i] = fmaf(v[i] - mean[i], v[i] - mean[i], scale[i]);
    }
    over_groups(a, s, scale, one, [&](int group, float variance) {
        float rstd = 1 / sqrtf(variance + a.eps);
        set(a.stats, example, 2 * group + 1, rstd);
        return rstd;
    });
    parameter(a, channel, a.gamma, v);
    parameter(a, channel, a.beta, beta);
#pragma unroll
    for (int i = 0; i < 8; i++) scale[i] *= v[i];
    for (int p = 0; p < s.count; p++) {
        get8(x, p, 0, v);
#pragma unroll
        for (int i = 0; i < 8; i++) v[i] = fmaf(v[i] - mean[i], scale[i], beta[i]);
        if (a.silu)
#pragma unroll
            for (int i = 0; i < 8; i++) v[i] *= sigmoid(v[i]);
        set8(y, p, 0, v);
    }
}

// Before is what a thread needs to find the gradient before the SiLU.
struct Before {
    Tensor x, dy;
    float mean[8], scale[8], beta[8]; // scale is gamma/√(variance + eps)
    int silu;
    // get reads a piece: x less its mean, and the gradient.
    __device__ inline void get(int piece, float d[8], float dz[8]) const {
        get8(x, piece, 0, d);
        get8(dy, piece, 0, dz);
#pragma unroll
        for (int i = 0; i < 8; i++) d[i] -= mean[i];
        if (silu)
#pragma unroll
            for (int i = 0; i < 8; i++) dz[i] *= silu_slope(fmaf(d[i], scale[i], beta[i]));
    }
};

// give_sums adds what over_groups left of each channel to a parameter's gradient.
template <class Factor>
__device__ inline void give_sums(const Norm &a, const Parts &gradient, Factor factor) {
    const int first = 8 * blockIdx.x * a.chunks, channels = min(8 * a.chunks, a.channels - first);
    if (gradient.data)
        for (int i = threadIdx.x; i < channels; i += 256) give(gradient, blockIdx.y, first + i, factor(first + i) * ((float *)shared_memory)[i]);
}

template <int type, bool kept>
__device__ inline void norm_backward(const Norm &a) {
    const Share s = share(a.chunks, a.pixels);
    const int channel = 8 * (blockIdx.x * a.chunks + s.chunk), example = blockIdx.y;
    const auto rstd = [&](int group) { return get(a.stats, example, 2 * group + 1); };
    const auto gamma = [&](int channel) { return a.gamma[channel]; };
    char *room = (char *)shared_memory + shares_bytes;
    Before b;
    b.x = pieces<type, kept>(a, s, a.x, room);
    b.dy = pieces<type, kept>(a, s, a.y, room);
    Tensor dx = pieces<type, false>(a, s, a.dx, room);
    cp_async_commit();
    if (a.accumulate) // the last loop reads them one after the other
        for (int p = 0; p < s.count; p++) prefetch((const char *)dx.data + (i64)p * dx.stride * (type == F32 ? 4 : 2));
    float d[8], dz[8], sum[8] = {0, 0, 0, 0, 0, 0, 0, 0}, dot[8] = {0, 0, 0, 0, 0, 0, 0, 0};
    by_group(a, channel, a.channels, b.mean, [&](int group) { return get(a.stats, example, 2 * group); });
    by_group(a, channel, a.channels, b.scale, rstd);
    parameter(a, channel, a.gamma, d);
    parameter(a, channel, a.beta, b.beta);
    b.silu = a.silu;
#pragma unroll
    for (int i = 0; i < 8; i++) b.scale[i] *= d[i];
    cp_async_wait<0>();
    for (int p = 0; p < s.count; p++) {
        b.get(p, d, dz);
#pragma unroll
        for (int i = 0; i < 8; i++) sum[i] += dz[i], dot[i] = fmaf(dz[i], d[i], dot[i]);
        if (kept && a.silu) set8(b.dy, p, 0, dz); // it need not be found again
    }
    if (kept) b.silu = 0;
    over_groups(a, s, sum, gamma, [&](int group, float mean) { return rstd(group) * mean; });
    give_sums(a, a.dbeta, [](int) { return 1.0f; });
    over_groups(a, s, dot, gamma, [&](int group, float mean) { return rstd(group) * rstd(group) * rstd(group) * mean; });
    give_sums(a, a.dgamma, [&](int channel) { return rstd(channel / a.width); });
    for (int p = 0; p < s.count; p++) {
        b.get(p, d, dz);
#pragma unroll
        for (int i = 0; i < 8; i++) dz[i] = fmaf(-d[i], dot[i], fmaf(b.scale[i], dz[i], -sum[i]));
        if (a.accumulate) {
            get8(dx, p, 0, d);
#pragma unroll
            for (int i = 0; i < 8; i++) dz[i] += d[i];
        }
        set8(dx, p, 0, dz);
    }
}

#define NORMS(suffix, type, kept)                                        \
    KERNEL(group_norm_##suffix, 256, Norm) { norm<type, kept>(a); }          \
    KERNEL(group_norm_backward_##suffix, 256, Norm) { norm_backward<type, kept>(a); }
NORMS(bf16, BF16, false)
NORMS(bf16_kept, BF16, true)
NORMS(f32, F32, false)
NORMS(f32_kept, F32, true)
