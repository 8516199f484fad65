// Matrix products on the tensor cores. One kernel, for each format and size of tile,
// does all of a network's: convolutions and their gradients by data and by
// weights differ in where rows and columns come from.
#pragma once
#include "operand.cuh"

// Result takes the product: row r, column c of it are the number r·stride + c, or,
// where the columns are those of taps, tap·channels + channel.
struct Result {
    void *data;
    i64 batch;
    const float *bias; // by column, or null
    Divider chunks;    // of a tap
    int type, stride, channels;
    int whole; // chunks may be written whole: the rows are padded
    int accumulate;
};

// Product is c (+)= a·bᵀ + bias. A format's columns are the operands'
// shared dimension, unless an operand is transposed: then its rows are. The grid is
// [tiles, batch].
struct Product {
    Operand a, b;
    Result c;
    Divider tiles;     // of columns
    int rows, columns; // of c
    int depth;         // of the shared dimension, with the chunks' padding
};

// write adds the block's tile of sums, in shared memory, to the result.
__device__ inline void write(const Product &a, const float *sums, int pitch, i64 batch, int row0, int column0, int rows, int columns, int threads) {
    const Result &c = a.c;
    Tensor t = {(char *)c.data + batch * c.batch * (c.type == F32 ? 4 : 2), c.stride, c.type};
    if (!c.whole) {
        // One number a thread, so that neighbours write to the same lines of memory.
        for (int i = threadIdx.x; i < rows * columns; i += threads) {
            int r = i / columns, column = column0 + i % columns;
            int tap = divide(column / 8, c.chunks), channel = column - 8 * tap * c.chunks.divisor, at = tap * c.channels + channel;
            if (row0 + r >= a.rows || column >= a.columns || channel >= c.channels) continue;
            float v = sums[r * pitch + i % columns];
            if (c.bias) v += c.bias[column];
            set(t, row0 + r, at, c.accumulate ? get(t, row0 + r, at) + v : v);
        }
        return;
    }
    for (int i = threadIdx.x; i < rows * columns / 8; i += threads) {
        int r = i / (columns / 8), o = i % (columns / 8), column = column0 + 8 * o;
        if (row0 + r >= a.rows || column >= a.columns) continue;
        i64 row = row0 + r;
        float v[8];
        const float *s = sums + r * pitch + 8 * o;
#pragma unroll
        for (int j = 0; j < 8; j++) v[j] = s[j];
        if (c.bias)
            for (int j = 0; j < min(8, a.columns - column); j++) v[j] += c.bias[column + j];
        if (c.accumulate) {
            float old[8];
            get8(t, row, column / 8, old);
#pragma unroll
            for (int j = 0; j < 8; j++) v[j] += old[j];
        }
        set8(t, row, column / 8, v);
    }
}

const int stages = 3;

// Warps multiply by mma.sync: WM·WN of them, each 16·MT rows
// by 8·NT columns of the tile.
template <class F, bool ta_, bool tb_, int WM, int WN, int MT, int NT>
struct Warps {
    typedef F Format;
    static const int rows = 16 * MT * WM, columns = 8 * NT * WN, threads = 32 * WM * WN;
    static const bool ta = ta_, tb = tb_;
    float sum[MT][NT][4];

    __device__ inline Warps() {
#pragma unroll
        for (int i = 0; i < MT * NT * 4; i++) sum[i / 4 / NT][i / 4 % NT][i % 4] = 0;
    }
    static __device__ inline int row() { return threadIdx.x / 32 / WN * 16 * MT; }
    static __device__ inline int column() { return threadIdx.x / 32 % WN * 8 * NT; }

    __device__ inline void copied() {}
    __device__ inline void start(const char *, const char *) {}

    template <class TileA, class TileB>
    __device__ inline void finish(const char *a, const char *b) {
#pragma unroll (Format::unrolled)
        for (int step = 0; step < 4; step++) {
            typename Format::B fb[NT];
#pragma unroll
            for (int j = 0; j < NT; j += 2) {
                u32 r[4];
                TileB::fragment(r, b, column() + 8 * j, step, false);
                fb[j] = Format::b(r[0], r[1]);
                if (j + 1 < NT) fb[j + 1] = Format::b(r[2], r[3]);
            }
#pragma unroll
            for (int i = 0; i < MT; i++) {
                u32 r[4];
                TileA::fragment(r, a, row() + 16 * i, step, true);
                typename Format::A fa = Format::a(r);
#pragma unroll
                for (int j = 0; j < NT; j++) Format::multiply(sum[i][j], fa, fb[j]);
            }
        }
    }

    // leave writes the sums to shared memory.
    __device__ inline void leave(float *to, int pitch) const {
        const int lane = threadIdx.x % 32;
#pragma unroll
        for (int i = 0; i < MT; i++)
#pragma unroll
            for (int j = 0; j < NT; j++)
#pragma unroll
                for (int k = 0; k < 4; k++)
                    to[(row() + 16 * i + lane / 4 + k / 2 * 8) * pitch + column() + 8 * j + lane % 4 * 2 + k % 2] = sum[i][j][k];
    }
};

#ifdef WARPGROUPS
// Warpgroups multiply by wgmma, 64 rows each: the tensor cores read shared memory while the
// threads load the next k-tile. Only GPUs of capability 9.0 have it.
struct Warpgroups {
    typedef Bf16 Format;
    static const int rows = 128, columns = 128, threads = 256;
    static const bool ta = false, tb = false;
    float sum[64];

    __device__ inline Warpgroups() {
#pragma unroll
        for (int i = 0; i < 64; i++) sum[i] = 0;
    }

    __device__ inline void copied() { fence_async_proxy(); }

    __device__ inline void start(const char *a, const char *b) {
        const u64 ma = wgmma_descriptor(a + threadIdx.x / 128 * 64 * line), mb = wgmma_descriptor(b);
        wgmma_fence(sum);
#pragma unroll
        for (int step = 0; step < 4; step++) wgmma(sum, wgmma_advance(ma, step), wgmma_advance(mb, step));
        wgmma_commit();
    }

    template <class TileA, class TileB>
    __device__ inline void finish(const char *, const char *) { wgmma_wait(sum); }

    __device__ inline void leave(float *to, int pitch) const {
        const int lane = threadIdx.x % 32, row = threadIdx.x / 32 * 16 + lane / 4;
#pragma unroll
        for (int i = 0; i < 64; i++) to[(row + i / 2 % 2 * 8) * pitch + i / 4 * 8 + lane % 4 * 2 + i % 2] = sum[i];
    }
};
#endif

// multiply computes a tile of the product.
template <class Mma, Access aa, Access ab>
__device__ inline void multiply(const Product &a) {
    typedef Tile<typename Mma::Format, Mma::rows, Mma::ta, aa, Mma::threads> TileA;
    typedef Tile<typename Mma::Format, Mma::columns, Mma::tb, ab, Mma::threads> TileB;
    const int stage = TileA::bytes + TileB::bytes;
    char *shared = (char *)shared_memory;
    const int down = divide(blockIdx.x, a.tiles), row = down * Mma::rows, column = (blockIdx.x - down * a.tiles.divisor) * Mma::columns;
    const int batch = blockIdx.y;

    TileA ia;
    TileB ib;
    ia.begin(a.a, batch, row, a.rows);
    ib.begin(a.b, batch, column, a.columns);
    const int ktiles = (a.depth + TileA::depth - 1) / TileA::depth;
    auto fetch = [&](int s) {
        if (s < ktiles) {
            ia.fetch(a.a, s, a.depth, shared + s % stages * stage);
            ib.fetch(a.b, s, a.depth, shared + s % stages * stage + TileA::bytes);
        }
        cp_async_commit();
    };
#pragma unroll
    for (int s = 0; s < stages - 1; s++) fetch(s);
    Mma mma;
    for (int s = 0; s < ktiles; s++) {
        cp_async_wait<stages - 2>();
        mma.copied();
        __syncthreads(); // k-tile s is there, and nobody reads the one before it
        const char *sa = shared + s % stages * stage, *sb = sa + TileA::bytes;
        mma.start(sa, sb);
        fetch(s + stages - 1);
        mma.template finish<TileA, TileB>(sa, sb);
    }
    cp_async_wait<0>();
    __syncthreads();
    float *sums = (float *)shared_memory;
    const int pitch = Mma::columns + 4;
    mma.leave(sums, pitch);
    __syncthreads();
    write(a, sums, pitch, batch, row, column, Mma::rows, Mma::columns, Mma::threads);
}

// The tiles that ../product.go chooses from: NN has both operands as they lie and TT both
// transposed; the numbers are rows and columns. The general ones take
// every operand.
#define PRODUCTS(suffix, Format)                                                                                                    \
    KERNEL(product_nn_128x128_##suffix, 256, Product) { multiply<Warps<Format, false, false, 2, 4, 4, 4>, window, plain>(a); }              \
    KERNEL(product_nn_128x64_##suffix, 128, Product) { multiply<Warps<Format, false, false, 2, 2, 4, 4>, window, plain>(a); }               \
    KERNEL(product_nn_128x16_##suffix, 256, Product) { multiply<Warps<Format, false, false, 8, 1, 1, 2>, window, plain>(a); }               \
    KERNEL(product_tt_128x64_##suffix, 128, Product) { multiply<Warps<Format, true, true, 2, 2, 4, 4>, plain, window>(a); }                 \
    KERNEL(product_tt_128x16_##suffix, 256, Product) { multiply<Warps<Format, true, true, 8, 1, 1, 2>, plain, window>(a); }                 \
    KERNEL(product_tt_64x72_##suffix, 128, Product) { multiply<Warps<Format, true, true, 4, 1, 1, 9>, plain, window>(a); }                  \
    KERNEL(product_general_nn_64x32_##suffix, 128, Product) { multiply<Warps<Format, false, false, 4, 1, 1, 4>, general, general>(a); }                 \
    KERNEL(product_general_tt_64x32_##suffix, 128, Product) { multiply<Warps<Format, true, true, 4, 1, 1, 4>, general, general>(a); }
#ifdef TENSOR_CORES
PRODUCTS(bf16, Bf16)
PRODUCTS(f32, F32x3)
#endif
#ifdef WARPGROUPS
KERNEL(product_warpgroups_nn_128x128_bf16, 256, Product) { multiply<Warpgroups, window, plain>(a); }
#endif

// Pack brings a weight [out][in][tap] into the order of an operand: rows of out,
// columns of runs of in for each tap; or with in and out exchanged.
struct Pack {
    void *to;
    const float *from;
    int type, out, in, taps, exchanged;
    int run; // chunks
};

KERNEL(pack, 256, Pack) {
    int rows = a.exchanged ? a.in : a.out, channels = a.exchanged ? a.out : a.in, columns = (channels + 7) / 8 * 8 * a.taps;
    Tensor to = {a.to, columns, a.type};
    for (i64 i = (i64)blockIdx.x * 256 + threadIdx.x; i < (i64)rows * columns; i += (i64)gridDim.x * 256) {
        int row = i / columns, column = i % columns, run = 8 * a.run;
        int tap = column / run % a.taps, c = column / run / a.taps * run + column % run;
        i64 o = a.exchanged ? c : row, n = a.exchanged ? row : c;
        set(to, row, column, c < channels ? a.from[(o * a.in + n) * a.taps + tap] : 0);
    }
}
