// Attention over tokens, fused: the scores of a few queries and keys at a time stay in registers
// and shared memory (Dao 2023, arXiv 2307.08691). The gradients of the queries and those of the keys
// and values have a kernel each, so that no two blocks add to one number.
//
// The grid is [tiles of own tokens, heads, examples]. A warp owns 16 tokens, and the others pass.
#pragma once
#include "operand.cuh"

// SelfAttention has the tokens of all examples as the rows of x, y and their gradients. An example's
// row of stats has log₂ Σ 2^score for each head and query, and that of dots has dy·y.
struct SelfAttention {
    Tensor x, y, dx, dy, stats, dots;
    int tokens, width; // of an example; of a head
    float scale;
};

namespace fused {

// Those of ../tokens.go. The pitches keep fragments in different banks.
const int threads = 128, own = 64, passing = 32, widest = 64, pitch = widest + 4, weights_pitch = passing + 4;
const float log2e = 1.44269504f;

// Number k of a thread's four in tile j of a product lies at this row and column.
__device__ inline int row(int k) { return threadIdx.x / 32 * 16 + threadIdx.x % 32 / 4 + k / 2 * 8; }
__device__ inline int column(int j, int k) { return 8 * j + threadIdx.x % 4 * 2 + k % 2; }

// A Matrix lies in shared memory, in float32.
struct Matrix {
    float *data;
    int row_step, column_step;
    __device__ inline float &operator()(int r, int c) const { return data[r * row_step + c * column_step]; }
    __device__ inline Matrix transposed() const { return {data, column_step, row_step}; }
};

// Cores and Units add the warp's rows of a·bᵀ to c, for the first so many tiles of 8 rows of b.
struct Cores {
    template <int N>
    static __device__ inline void multiply(float (&c)[N][4], int tiles, const Matrix &a, const Matrix &b, int depth) {
#pragma unroll 4
        for (int d = 0; d < depth; d++)
#pragma unroll
            for (int i = 0; i < 4 * N; i++)
                if (i / 4 < tiles) c[i / 4][i % 4] = fmaf(a(row(i % 4), d), b(column(i / 4, i % 4), d), c[i / 4][i % 4]);
    }
};

template <class Format>
struct Units {
    static const int numbers = Format::piece / 4; // of a register

    static __device__ inline u32 fragment(const Matrix &m, int r, int d, int half) {
        d += numbers * (threadIdx.x % 4 + 4 * half);
        return Format::type == BF16 ? round_bf16(m(r, d), m(r, d + 1)) : __float_as_uint(m(r, d));
    }

    template <int N>
    static __device__ inline void multiply(float (&c)[N][4], int tiles, const Matrix &a, const Matrix &b, int depth) {
#pragma unroll 1
        for (int d = 0; d < depth; d += 8 * numbers) {
            const u32 r[4] = {fragment(a, row(0), d, 0), fragment(a, row(2), d, 0), fragment(a, row(0), d, 1), fragment(a, row(2), d, 1)};
            const typename Format::A left = Format::a(r);
#pragma unroll
            for (int j = 0; j < N; j++) {
                const int n = 8 * j + threadIdx.x % 32 / 4;
                if (j < tiles) Format::multiply(c[j], left, Format::b(fragment(b, n, d, 0), fragment(b, n, d, 1)));
            }
        }
    }
};

// A Part is the block's head of the queries, keys or values of a sequence, or of one that has no parts.
struct Part {
    const Tensor &sequence;
    int index;

    __device__ inline int first(const SelfAttention &a) const { return (index * gridDim.y + blockIdx.y) * a.width; }

    // load brings tokens from one on to shared memory, and zeros beyond the last.
    __device__ inline void load(const SelfAttention &a, const Matrix &to, int from, int tokens) const {
        const int octets = a.width / 8;
        for (int i = threadIdx.x; i < tokens * octets; i += threads) {
            const int token = i / octets, octet = i % octets;
            float v[8] = {};
            if (from + token < a.tokens) get8(sequence, (i64)blockIdx.z * a.tokens + from + token, first(a) / 8 + octet, v);
            float4 *at = (float4 *)&to(token, 8 * octet);
            at[0] = make_float4(v[0], v[1], v[2], v[3]), at[1] = make_float4(v[4], v[5], v[6], v[7]);
        }
    }

    // store sets the block's own tokens.
    __device__ inline void store(const SelfAttention &a, const float (&c)[widest / 8][4]) const {
#pragma unroll
        for (int i = 0; i < widest / 2; i++) {
            const int token = blockIdx.x * own + row(i % 4), feature = column(i / 4, i % 4);
            if (token < a.tokens && feature < a.width) set(sequence, (i64)blockIdx.z * a.tokens + token, first(a) + feature, c[i / 4][i % 4]);
        }
    }
};

// Shared divides the block's memory. The forward pass has no second matrix of its own tokens.
struct Shared {
    Matrix weights, passing0, passing1, own0, own1;
    __device__ inline Shared() {
        float *at = (float *)shared_memory;
        weights = {at, weights_pitch, 1}, at += own * weights_pitch;
        passing0 = {at, pitch, 1}, passing1 = {at + passing * pitch, pitch, 1}, at += 2 * passing * pitch;
        own0 = {at, pitch, 1}, own1 = {at + own * pitch, pitch, 1};
    }
};

// busy reports whether the warp has a token.
__device__ inline bool busy(const SelfAttention &a) { return (int)(blockIdx.x * own + threadIdx.x / 32 * 16) < a.tokens; }

// add_weighted adds the passing tokens to sum, with the weights that the warp's threads hold.
template <class By>
__device__ inline void add_weighted(const SelfAttention &a, float (&sum)[widest / 8][4], const float (&w)[passing / 8][4], const Shared &s, const Matrix &tokens) {
#pragma unroll
    for (int i = 0; i < passing / 2; i++) s.weights(row(i % 4), column(i / 4, i % 4)) = w[i / 4][i % 4];
    __syncthreads();
    if (busy(a)) By::multiply(sum, a.width / 8, s.weights, tokens.transposed(), passing);
    __syncthreads(); // weights and tokens may be replaced
}

// over_row combines a number of the four threads that share a row.
template <class F>
__device__ inline float over_row(float x, F f) {
    x = f(x, from_lane(x, 1));
    return f(x, from_lane(x, 2));
}

template <class By>
__device__ inline void forward(const SelfAttention &a) {
    const Shared s;
    const float lowest = -3e38f, factor = a.scale * log2e;
    float y[widest / 8][4] = {}, top[2] = {lowest, lowest}, total[2] = {0, 0};
    Part{a.x, 0}.load(a, s.own0, blockIdx.x * own, own);
    for (int from = 0; from < a.tokens; from += passing) {
        Part{a.x, 1}.load(a, s.passing0, from, passing);
        Part{a.x, 2}.load(a, s.passing1, from, passing);
        __syncthreads();
        float p[passing / 8][4] = {}, next[2] = {top[0], top[1]};
        if (busy(a)) By::multiply(p, passing / 8, s.own0, s.passing0, a.width);
#pragma unroll
        for (int i = 0; i < passing / 2; i++) {
            float &score = p[i / 4][i % 4];
            score = from + column(i / 4, i % 4) < a.tokens ? factor * score : lowest;
            next[i % 4 / 2] = fmaxf(next[i % 4 / 2], score);
        }
#pragma unroll
        for (int r = 0; r < 2; r++) {
            next[r] = over_row(next[r], [](float x, float y) { return fmaxf(x, y); });
            const float shrink = power_of_two(top[r] - next[r]);
            top[r] = next[r], total[r] *= shrink;
#pragma unroll
            for (int i = 0; i < widest / 4; i++) y[i / 2][2 * r + i % 2] *= shrink;
#pragma unroll
            for (int i = 0; i < passing / 4; i++) total[r] += p[i / 2][2 * r + i % 2] = power_of_two(p[i / 2][2 * r + i % 2] - top[r]);
        }
        add_weighted<By>(a, y, p, s, s.passing1);
    }
#pragma unroll
    for (int r = 0; r < 2; r++) {
        total[r] = over_row(total[r], [](float x, float y) { return x + y; });
        const float share = 1 / total[r];
#pragma unroll
        for (int i = 0; i < widest / 4; i++) y[i / 2][2 * r + i % 2] *= share;
        const int token = blockIdx.x * own + row(2 * r);
        if (token < a.tokens && threadIdx.x % 4 == 0) set(a.stats, blockIdx.z, blockIdx.y * a.tokens + token, top[r] + log2f(total[r]));
    }
    Part{a.y, 0}.store(a, y);
}

// backward sets the gradients of the block's own queries, or of its own keys and values.
template <class By, bool keys>
__device__ inline void backward(const SelfAttention &a) {
    const Shared s;
    const Part q = {a.x, 0}, k = {a.x, 1}, v = {a.x, 2}, dy = {a.dy, 0};
    float by_scores[widest / 8][4] = {}, dv[widest / 8][4] = {};
    (keys ? k : q).load(a, s.own0, blockIdx.x * own, own);
    (keys ? v : dy).load(a, s.own1, blockIdx.x * own, own);
    for (int from = 0; from < a.tokens; from += passing) {
        (keys ? q : k).load(a, s.passing0, from, passing);
        (keys ? dy : v).load(a, s.passing1, from, passing);
        __syncthreads();
        float p[passing / 8][4] = {}, ds[passing / 8][4] = {};
        if (busy(a)) {
            By::multiply(p, passing / 8, s.own0, s.passing0, a.width);
            By::multiply(ds, passing / 8, s.own1, s.passing1, a.width);
        }
#pragma unroll
        for (int i = 0; i < passing / 2; i++) {
            const int mine = blockIdx.x * own + row(i % 4), other = from + column(i / 4, i % 4);
            const int query = blockIdx.y * a.tokens + min(keys ? other : mine, a.tokens - 1);
            float &probability = p[i / 4][i % 4];
            probability = max(mine, other) < a.tokens ? power_of_two(a.scale * log2e * probability - get(a.stats, blockIdx.z, query)) : 0;
            ds[i / 4][i % 4] = a.scale * probability * (ds[i / 4][i % 4] - get(a.dots, blockIdx.z, query));
        }
        add_weighted<By>(a, by_scores, ds, s, s.passing0);
        if (keys) add_weighted<By>(a, dv, p, s, s.passing1);
    }
    Part{a.dx, keys}.store(a, by_scores);
    if (keys) Part{a.dx, 2}.store(a, dv);
}

} // namespace fused

// self_attention_dots has a thread for each token.
KERNEL(self_attention_dots, fused::own, SelfAttention) {
    const int token = blockIdx.x * fused::own + threadIdx.x;
    if (token >= a.tokens) return;
    float dot = 0;
    for (int octet = blockIdx.y * a.width / 8; 8 * octet < (int)(blockIdx.y + 1) * a.width; octet++) {
        float y[8], dy[8];
        get8(a.y, (i64)blockIdx.z * a.tokens + token, octet, y);
        get8(a.dy, (i64)blockIdx.z * a.tokens + token, octet, dy);
        for (int j = 0; j < 8; j++) dot += y[j] * dy[j];
    }
    set(a.dots, blockIdx.z, blockIdx.y * a.tokens + token, dot);
}

#define SELF_ATTENTION(suffix, By)                                                                              \
    KERNEL(self_attention_##suffix, fused::threads, SelfAttention) { fused::forward<By>(a); }                   \
    KERNEL(self_attention_queries_##suffix, fused::threads, SelfAttention) { fused::backward<By, false>(a); }   \
    KERNEL(self_attention_keys_##suffix, fused::threads, SelfAttention) { fused::backward<By, true>(a); }
SELF_ATTENTION(simt, fused::Cores)
#ifdef MATRIX_UNITS
SELF_ATTENTION(bf16, fused::Units<Bf16>)
SELF_ATTENTION(f32, fused::Units<F32x3>)
#endif
