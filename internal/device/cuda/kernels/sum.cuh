// Sums over the threads of a block, in an order that depends on nothing but how much
// there is to add.
#pragma once
#include "tensor.cuh"

// over_warp combines a number of each lane of a warp.
template <class Add>
__device__ inline float over_warp(float x, Add add) {
#pragma unroll
    for (int mask = 16; mask > 0; mask /= 2) x = add(x, shuffle_xor(x, mask));
    return x;
}

// add_rows adds up rows of numbers in shared memory and leaves their sum in the first.
// The threads meet before it reads and after it is done.
template <class T, class Add>
__device__ inline void add_rows(T *rows, int count, int numbers, Add add) {
    for (int left = min(count, max(1, min(16, 256 / numbers)));; left = 1) {
        __syncthreads();
        for (int i = threadIdx.x; i < left * numbers; i += 256) {
            T sum = rows[i];
            for (int j = i + left * numbers; j < count * numbers; j += left * numbers) sum = add(sum, rows[j]);
            rows[i] = sum;
        }
        if (left == 1) break;
        count = left;
    }
    __syncthreads();
}

// total adds up a number of each thread.
template <class T, class Add>
__device__ inline T total(T x, Add add) {
    T *shared = (T *)shared_memory;
    shared[threadIdx.x] = x;
    add_rows(shared, 256, 1, add);
    return shared[0];
}

// Share is what a thread does of an example when a block does some chunks of its
// channels: of one chunk every rows-th pixel, from row on. Threads that are left over
// have no pixel.
struct Share {
    int rows, row, chunk;
    int count; // of pixels
};

__device__ inline Share share(int chunks, int pixels) {
    int rows = 256 / chunks, row = threadIdx.x / chunks;
    return {rows, row, (int)(threadIdx.x % chunks), row < rows ? (pixels - row + rows - 1) / rows : 0};
}

// add_shares adds up 8 numbers of each thread over the pixels: sums[8·chunk + i].
const int shares_bytes = 256 * 8 * 4;
__device__ inline void add_shares(float *sums, const float v[8], int chunks) {
#pragma unroll
    for (int i = 0; i < 8; i++) sums[8 * threadIdx.x + i] = v[i];
    add_rows(sums, 256 / chunks, 8 * chunks, [](float x, float y) { return x + y; });
}

// Parts is where an op leaves a vector for each example: part i begins i·stride
// numbers after data.
struct Parts {
    float *data; // or null, if nobody wants it
    i64 stride;
    int accumulate;
};

__device__ inline void give(const Parts &p, int part, int i, float v) {
    if (!p.data) return;
    float *at = p.data + part * p.stride + i;
    if (p.accumulate)
        add_to(at, v);
    else
        *at = v;
}
