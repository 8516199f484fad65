// Values of a micro-batch in memory: [example][pixel][channel], each pixel's channels
// padded to whole chunks. A chunk is 8 channels: 16 bytes in bfloat16. What the padding
// holds is unspecified, and no kernel lets it into a result.
#pragma once
#include "machine.cuh"

enum { F32 = 0, BF16 = 1 };

// Divider divides numbers below 2³¹ by a constant: Granlund and Montgomery 1994,
// figure 4.1.
struct Divider {
    u32 factor;
    int shift, divisor;
};
__device__ inline int divide(int n, const Divider &d) { return (int)((__umulhi((u32)n, d.factor) + (u32)n) >> d.shift); }

// Tensor is a value of all examples, row after row; a row is a pixel. Go's struct
// of this name has the same fields.
struct Tensor {
    void *data;
    int stride; // numbers from one row to the next, a multiple of 8
    int type;   // F32 or BF16
};

__device__ inline float float_of(u32 bits) { return __uint_as_float(bits); }

// low and high are the two bfloat16 of a register.
__device__ inline float low(u32 pair) { return float_of(pair << 16); }
__device__ inline float high(u32 pair) { return float_of(pair & 0xffff0000u); }

__device__ inline void widen(uint4 x, float v[8]) {
    v[0] = low(x.x), v[1] = high(x.x), v[2] = low(x.y), v[3] = high(x.y), v[4] = low(x.z), v[5] = high(x.z), v[6] = low(x.w), v[7] = high(x.w);
}
__device__ inline uint4 narrow(const float v[8]) {
    return make_uint4(round_bf16(v[0], v[1]), round_bf16(v[2], v[3]), round_bf16(v[4], v[5]), round_bf16(v[6], v[7]));
}

__device__ inline float get(const Tensor &t, i64 row, int channel) {
    i64 i = row * t.stride + channel;
    return t.type == F32 ? ((const float *)t.data)[i] : float_of((u32)((const u16 *)t.data)[i] << 16);
}

__device__ inline void set(const Tensor &t, i64 row, int channel, float v) {
    i64 i = row * t.stride + channel;
    if (t.type == F32)
        ((float *)t.data)[i] = v;
    else
        ((u16 *)t.data)[i] = (u16)round_bf16(v, 0);
}

// get8 and set8 move the channels 8·chunk to 8·chunk+7 of a row at once.
__device__ inline void get8(const Tensor &t, i64 row, int chunk, float v[8]) {
    i64 i = row * t.stride + 8 * chunk;
    if (t.type == F32) {
        const float4 *p = (const float4 *)((const float *)t.data + i);
        float4 x = p[0], y = p[1];
        v[0] = x.x, v[1] = x.y, v[2] = x.z, v[3] = x.w, v[4] = y.x, v[5] = y.y, v[6] = y.z, v[7] = y.w;
    } else {
        widen(*(const uint4 *)((const u16 *)t.data + i), v);
    }
}

__device__ inline void set8(const Tensor &t, i64 row, int chunk, const float v[8]) {
    i64 i = row * t.stride + 8 * chunk;
    if (t.type == F32) {
        float4 *p = (float4 *)((float *)t.data + i);
        p[0] = make_float4(v[0], v[1], v[2], v[3]);
        p[1] = make_float4(v[4], v[5], v[6], v[7]);
    } else {
        *(uint4 *)((u16 *)t.data + i) = narrow(v);
    }
}

// sigmoid is 1/(1 + e^-x).
__device__ inline float sigmoid(float x) { return inverse(1 + power_of_two(-1.44269504f * x)); }

// silu_slope is the derivative of x·sigmoid(x).
__device__ inline float silu_slope(float x) {
    float s = sigmoid(x);
    return fmaf(s, fmaf(-x, s, x), s);
}
