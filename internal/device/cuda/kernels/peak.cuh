// What the hardware can do at most, for other kernels to be held against.
#pragma once
#include "tensor.cuh"

// Peak is a loop of products that touch no memory.
struct Peak {
    float *sums; // one of each thread, to show that the loop ran
    int rounds;
    int _;
};

// number is one of ±1, ±1.25, ±1.5 and ±1.75 in bfloat16: a GPU is faster on zeros, and
// sums of products of these are exact.
__device__ inline u32 number(u32 &state) {
    state = state * 1664525 + 1013904223;
    return 0x3f80 | state >> 31 << 15 | (state >> 20 & 3) << 5;
}

template <class Multiply>
__device__ inline void peak(const Peak &a, int packed, Multiply multiply) {
    u32 state = threadIdx.x * 747796405 + 1, r[6];
#pragma unroll
    for (int i = 0; i < 6; i++) {
        r[i] = number(state) << 16;
        if (packed) r[i] |= number(state);
    }
    const int independent = 8; // sums, for a product takes longer than the next one waits
    float sum[independent][4];
#pragma unroll
    for (int i = 0; i < independent; i++)
#pragma unroll
        for (int j = 0; j < 4; j++) sum[i][j] = 0;
    for (int round = 0; round < a.rounds; round++)
#pragma unroll
        for (int i = 0; i < independent; i++) multiply(sum[i], r, r[4], r[5]);
    float total = 0;
#pragma unroll
    for (int i = 0; i < independent; i++) total += sum[i][i % 4];
    a.sums[blockIdx.x * 256 + threadIdx.x] = total;
}

// peak_simt has 32 independent multiply-adds in a round of a thread. Their factors differ, or
// the compiler would merge them.
KERNEL(peak_simt, 256, Peak) {
    u32 state = threadIdx.x * 747796405 + 1;
    float x[12], sum[32] = {};
#pragma unroll
    for (int i = 0; i < 12; i++) x[i] = fabsf(float_of(number(state) << 16));
    for (int round = 0; round < a.rounds; round++)
#pragma unroll
        for (int i = 0; i < 32; i++) sum[i] = fmaf(x[i / 4], x[8 + i % 4], sum[i]);
    float total = 0;
#pragma unroll
    for (int i = 0; i < 32; i++) total += sum[i];
    a.sums[blockIdx.x * 256 + threadIdx.x] = total;
}

#ifdef TENSOR_CORES
KERNEL(peak_bf16, 256, Peak) {
    peak(a, 1, [](float c[4], const u32 r[4], u32 b0, u32 b1) { mma_bf16(c, r, b0, b1); });
}
KERNEL(peak_tf32, 256, Peak) {
    peak(a, 0, [](float c[4], const u32 r[4], u32 b0, u32 b1) { mma_tf32(c, r, b0, b1); });
}
#endif

#ifdef WARPGROUPS
// peak_warpgroups multiplies matrices that lie in shared memory.
KERNEL(peak_warpgroups, 256, Peak) {
    const int rows = 128, line = 128; // of each matrix; bytes
    char *shared = (char *)shared_memory;
    u32 state = threadIdx.x * 747796405 + 1;
    for (int i = threadIdx.x; i < 2 * rows * line / 4; i += 256) {
        u32 low = number(state);
        ((u32 *)shared)[i] = low | number(state) << 16;
    }
    fence_async_proxy();
    __syncthreads();
    const u64 ma = wgmma_descriptor(shared + threadIdx.x / 128 * 64 * line), mb = wgmma_descriptor(shared + rows * line);
    float sum[64];
#pragma unroll
    for (int i = 0; i < 64; i++) sum[i] = 0;
    for (int round = 0; round < a.rounds; round++) {
        wgmma_fence(sum);
#pragma unroll
        for (int i = 0; i < 8; i++) wgmma(sum, wgmma_advance(ma, i % 4), wgmma_advance(mb, i % 4));
        wgmma_commit();
        wgmma_wait(sum);
    }
    a.sums[blockIdx.x * 256 + threadIdx.x] = sum[0];
}
#endif

// Copy moves pieces of 16 bytes.
struct Copy {
    uint4 *to;
    const uint4 *from;
    i64 pieces;
};

KERNEL(peak_copy, 256, Copy) {
#pragma unroll 4
    for (i64 i = (i64)blockIdx.x * 256 + threadIdx.x; i < a.pieces; i += (i64)gridDim.x * 256) a.to[i] = a.from[i];
}
