// What becomes of gradients: sums in a fixed order, norms, integers.
#pragma once
#include "noise.cuh"
#include "sum.cuh"

// SumParts adds to coordinates of the summed gradient the parts that an op left,
// in their order.
struct SumParts {
    float *sum;
    const float *parts; // [count][size]
    const int *order;   // the flat coordinate of each number
    int offset;         // of the parameter
    int size, count;
};

KERNEL(sum_parts, 256, SumParts) {
    for (int i = blockIdx.x * 256 + threadIdx.x; i < a.size; i += gridDim.x * 256) {
        float sum = 0;
        for (int p = 0; p < a.count; p++) sum += a.parts[(i64)p * a.size + i];
        a.sum[a.order[a.offset + i]] += sum;
    }
}

// Lanes describes the gradients of the examples of a micro-batch, one after
// another, and what Quantize and Integers need of each. The number of parts of a gradient depends on
// its size alone, and so does the order of every sum.
struct Lanes {
    const float *gradient; // [lanes][size]
    double *norm;          // [lanes], of total_norms
    const double *scale;   // [lanes]
    int *keep;             // [lanes], of decide
    int *sum;              // [size], of integers, in the trainable vector's order
    const int *order;      // [size], the place in sum of each number of a gradient
    void *partial;         // [lanes][parts] numbers of 64 bits
    u64 limit;
    int size, lanes, parts;
};

const int part_size = 1 << 14; // that of ../lanes.go

// over_part adds up f of the numbers of the block's part. The grid is [parts, lanes].
template <class T, class F, class Add>
__device__ inline void over_part(const Lanes &a, F f, Add add) {
    const float *g = a.gradient + (i64)blockIdx.y * a.size;
    const int end = min(a.size, (int)(blockIdx.x + 1) * part_size);
    T sum = 0;
    for (int i = blockIdx.x * part_size + threadIdx.x; i < end; i += 8 * 256) {
        float v[8]; // all are under way at once
#pragma unroll
        for (int j = 0; j < 8; j++) v[j] = i + 256 * j < end ? g[i + 256 * j] : 0;
#pragma unroll
        for (int j = 0; j < 8; j++) sum = add(sum, f(v[j]));
    }
    sum = total(sum, add);
    if (threadIdx.x == 0) ((T *)a.partial)[blockIdx.y * a.parts + blockIdx.x] = sum;
}

// over_parts adds up what over_part left of a lane.
template <class T, class Add>
__device__ inline T over_parts(const Lanes &a, int lane, Add add) {
    T sum = 0;
    for (int part = 0; part < a.parts; part++) sum = add(sum, ((const T *)a.partial)[lane * a.parts + part]);
    return sum;
}

struct Plus {
    __device__ inline double operator()(double x, double y) const { return x + y; }
};

KERNEL(squared_norms, 256, Lanes) { over_part<double>(a, [](float g) { return (double)g * (double)g; }, Plus()); }

KERNEL(total_norms, 256, Lanes) {
    if (const int lane = blockIdx.x * 256 + threadIdx.x; lane < a.lanes) a.norm[lane] = over_parts<double>(a, lane, Plus());
}

// on_grid is round(g·scale); refused, for NaN and what 32 bits do not hold.
const int refused = -2147483647 - 1;
__device__ inline int on_grid(float g, double scale) {
    double v = rint((double)g * scale);
    return v > -2147483648.0 && v <= 2147483647.0 ? (int)v : refused;
}

const u64 too_large = ~0ull;
struct Saturating {
    __device__ inline u64 operator()(u64 x, u64 y) const { return y > too_large - x ? too_large : x + y; }
};

// squared_integers and decide say for each example whether its integers count: all of them are
// there, and their squared norm, which is exact, is within the limit.
KERNEL(squared_integers, 256, Lanes) {
    const double scale = a.scale[blockIdx.y];
    over_part<u64>(a, [&](float g) {
        const int v = on_grid(g, scale);
        return v == refused ? too_large : (u64)((i64)v * v);
    }, Saturating());
}

KERNEL(decide, 256, Lanes) {
    const int lane = blockIdx.x * 256 + threadIdx.x;
    if (lane >= a.lanes) return;
    const u64 sum = over_parts<u64>(a, lane, Saturating());
    a.keep[lane] = a.scale[lane] != 0 && sum != too_large && sum <= a.limit;
}

// integers adds the examples that count to the sum, modulo 2³².
KERNEL(integers, 256, Lanes) {
    for (int i = blockIdx.x * 256 + threadIdx.x; i < a.size; i += gridDim.x * 256) {
        const int place = a.order[i];
        u32 sum = a.sum[place];
        for (int first = 0; first < a.lanes; first += 8) {
            float v[8]; // all are under way at once
#pragma unroll
            for (int j = 0; j < 8; j++) v[j] = first + j < a.lanes ? a.gradient[(i64)(first + j) * a.size + i] : 0;
#pragma unroll
            for (int j = 0; j < 8; j++)
                if (first + j < a.lanes && a.keep[first + j]) sum += (u32)on_grid(v[j], a.scale[first + j]);
        }
        a.sum[place] = (int)sum;
    }
}

// Transfer moves values between rows of channels and the order [lane][channel][pixel]
// in which the host gives and takes them. A thread moves a chunk of channels.
struct Transfer {
    Tensor value;
    float *flat;
    const Noise *noise; // of each lane, for load
    int lanes, channels, pixels;
};

template <class F>
__device__ inline void each_chunk(const Transfer &a, F move) {
    const int chunks = (a.channels + 7) / 8;
    for (int i = blockIdx.x * 256 + threadIdx.x; i < a.lanes * chunks * a.pixels; i += gridDim.x * 256) {
        const int pixel = i % a.pixels, chunk = i / a.pixels % chunks, lane = i / a.pixels / chunks;
        move(lane, (i64)lane * a.pixels + pixel, chunk, a.flat + (i64)lane * a.channels * a.pixels, 8 * chunk * a.pixels + pixel);
    }
}

KERNEL(load, 256, Transfer) {
    each_chunk(a, [&](int lane, i64 row, int chunk, const float *flat, int at) {
        const Noise noise = a.noise[lane];
        float v[8];
#pragma unroll
        for (int j = 0; j < 8; j++, at += a.pixels) v[j] = 8 * chunk + j < a.channels ? noised(noise, at, flat[at]) : 0;
        set8(a.value, row, chunk, v);
    });
}

KERNEL(unload, 256, Transfer) {
    each_chunk(a, [&](int, i64 row, int chunk, float *flat, int at) {
        float v[8];
        get8(a.value, row, chunk, v);
#pragma unroll
        for (int j = 0; j < 8; j++, at += a.pixels)
            if (8 * chunk + j < a.channels) flat[at] = v[j];
    });
}
