// Matrix products in float32 on the CUDA cores alone, for GPUs before capability 8.0, and for
// those whose tensor cores fail the self-check.
#pragma once
#include "product.cuh"

// Side is one operand of a tile, of whose R rows a thread has four.
template <int R, bool transposed, int threads>
struct Side : Tile<F32x3, R, transposed, general, threads> {
    // row is the i-th of thread t's, such that a warp reads without bank conflicts.
    static __device__ inline int row(int t, int i) { return transposed ? 4 * t + i : t + R / 4 * i; }

    // read sets v[i][k] to number 4·step + k of the shared dimension in row i.
    static __device__ inline void read(float v[4][4], const char *shared, int t, int step) {
#pragma unroll
        for (int n = 0; n < 4; n++) {
            const float4 p = *(const float4 *)(shared + (transposed ? Side::at(4 * step + n, t) : Side::at(row(t, n), step)));
            const float w[4] = {p.x, p.y, p.z, p.w};
#pragma unroll
            for (int m = 0; m < 4; m++) (transposed ? v[m][n] : v[n][m]) = w[m];
        }
    }
};

// multiply_simt computes a tile of the product, each thread 4 by 4 numbers of it.
template <bool ta, bool tb, int rows, int columns>
__device__ inline void multiply_simt(const Product &a) {
    const int threads = rows * columns / 16;
    typedef Side<rows, ta, threads> A;
    typedef Side<columns, tb, threads> B;
    char *sa = (char *)shared_memory, *sb = sa + A::bytes;
    const int down = divide(blockIdx.x, a.tiles), row = down * rows, column = (blockIdx.x - down * a.tiles.divisor) * columns;
    const int batch = blockIdx.y, y = threadIdx.x / (columns / 4), x = threadIdx.x % (columns / 4);

    A ia;
    B ib;
    ia.begin(a.a, batch, row, a.rows);
    ib.begin(a.b, batch, column, a.columns);
    float sum[16] = {};
    for (int ktile = 0; ktile * A::depth < a.depth; ktile++) {
        ia.fetch(a.a, ktile, a.depth, sa);
        ib.fetch(a.b, ktile, a.depth, sb);
        cp_async_commit();
        cp_async_wait<0>();
        __syncthreads();
        float part[16] = {}; // blocked summation keeps the error of long sums small
#pragma unroll 2
        for (int step = 0; step < A::depth / 4; step++) {
            float va[4][4], vb[4][4];
            A::read(va, sa, y, step);
            B::read(vb, sb, x, step);
#pragma unroll
            for (int k = 0; k < 4; k++)
#pragma unroll
                for (int i = 0; i < 16; i++) part[i] = fmaf(va[i / 4][k], vb[i % 4][k], part[i]);
        }
#pragma unroll
        for (int i = 0; i < 16; i++) sum[i] += part[i];
        __syncthreads();
    }
    float *sums = (float *)shared_memory;
    const int pitch = columns + 4;
#pragma unroll
    for (int i = 0; i < 16; i++) sums[A::row(y, i / 4) * pitch + B::row(x, i % 4)] = sum[i];
    __syncthreads();
    write(a, sums, pitch, batch, row, column, rows, columns, threads);
}

KERNEL(product_simt_nn_64x64_f32, 256, Product) { multiply_simt<false, false, 64, 64>(a); }
KERNEL(product_simt_tt_64x64_f32, 256, Product) { multiply_simt<true, true, 64, 64>(a); }
KERNEL(product_simt_nn_128x16_f32, 128, Product) { multiply_simt<false, false, 128, 16>(a); }
KERNEL(product_simt_tt_128x16_f32, 128, Product) { multiply_simt<true, true, 128, 16>(a); }
