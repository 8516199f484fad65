// Flash attention (Dao 2023, arXiv 2307.08691): the scores of a query tile and a key tile never leave the registers.
// The gradient of the queries has one kernel and those of the keys and values another, so that no two blocks add to
// one number. ../attention.go plans them.
//
// The grid is [outer tiles × slices, heads, examples]. A block keeps an outer tile of 64 tokens, 16 for each warp, and
// loops over the inner tiles of the other side. A head that is too wide for the registers is cut into slices: every
// block sums its scores over all of them, and computes the results of one.
#pragma once
#include "operand.cuh"

// Attention has the tokens of all examples as the rows of its tensors. A gradient that nobody wants has no data.
struct Attention {
    Tensor q, k, v, y, dq, dk, dv, dy;
    float *lse, *dots; // log₂ Σ 2^score, and dy·y: [example][head][query], the queries padded to a multiple of 8
    Divider slices;
    int queries, keys, width; // of an example; of a head
    int causal;
    int aligned;  // every head begins with a chunk
    int resident; // shared memory has room for all slices of the outer tile
    int add_q, add_k, add_v;
    float scale;
};

namespace attention {

const int threads = 128, outer_tokens = 64; // those of ../attention.go

// A tile in shared memory has a row for each token. An odd number of 16-byte pieces avoids bank conflicts.
template <class Format, int features>
const int pitch = features * 16 / Format::piece + 16;

// Number k of a thread's four in column tile j of a product lies at this row of the block and this column.
__device__ inline int row(int k) { return threadIdx.x / 32 * 16 + threadIdx.x % 32 / 4 + k / 2 * 8; }
__device__ inline int column(int j, int k) { return 8 * j + threadIdx.x % 4 * 2 + k % 2; }

// TensorCores and CudaCores multiply a warp's rows: scores is s += outer·innerᵀ, and weigh is sum += p·inner.
template <class F>
struct TensorCores {
    typedef F Format;

    template <int features, int N>
    static __device__ inline void scores(float (&s)[N][4], const char *outer, const char *inner) {
        const int lane = threadIdx.x % 32, line = pitch<F, features>;
        outer += (threadIdx.x / 32 * 16 + lane % 16) * line + lane / 16 * 16;
        inner += (lane / 16 * 8 + lane % 8) * line + lane / 8 % 2 * 16;
#pragma unroll(F::type == BF16 ? features / 16 : 1)
        for (int step = 0; step < features / (2 * F::piece); step++) {
            u32 r[4];
            ldmatrix(r, outer + 32 * step);
            const typename F::A left = F::a(r);
#pragma unroll
            for (int j = 0; j < N; j += 2) {
                ldmatrix(r, inner + 8 * j * line + 32 * step);
                F::multiply(s[j], left, F::b(r[0], r[1]));
                F::multiply(s[j + 1], left, F::b(r[2], r[3]));
            }
        }
    }

    template <int M, int N>
    static __device__ inline void weigh(float (&sum)[M][4], const float (&p)[N][4], const char *inner) {
        const int lane = threadIdx.x % 32, line = pitch<F, 8 * M>;
        if constexpr (F::type == BF16) {
#pragma unroll
            for (int j = 0; j < N; j += 2) { // two tiles of sums lie in the registers as a first operand does
                const u32 left[4] = {round_bf16(p[j][0], p[j][1]), round_bf16(p[j][2], p[j][3]), round_bf16(p[j + 1][0], p[j + 1][1]), round_bf16(p[j + 1][2], p[j + 1][3])};
#pragma unroll
                for (int m = 0; m < M; m += 2) {
                    u32 r[4];
                    ldmatrix_trans(r, inner + (8 * j + lane % 16) * line + 16 * (m + lane / 16));
                    mma_bf16(sum[m], left, r[0], r[1]);
                    mma_bf16(sum[m + 1], left, r[2], r[3]);
                }
            }
        } else {
#pragma unroll
            for (int j = 0; j < N; j++) { // both operands take the tokens in the order 0 2 4 6 1 3 5 7, so p needs no shuffle
                const u32 r[4] = {__float_as_uint(p[j][0]), __float_as_uint(p[j][2]), __float_as_uint(p[j][1]), __float_as_uint(p[j][3])};
                const typename F::A left = F::a(r);
                const u32 *even = (const u32 *)(inner + column(j, 0) * line) + lane / 4, *odd = even + line / 4;
#pragma unroll
                for (int m = 0; m < M; m++) F::multiply(sum[m], left, F::b(even[8 * m], odd[8 * m]));
            }
        }
    }
};

struct CudaCores {
    typedef F32x3 Format;

    template <int features, int N>
    static __device__ inline void scores(float (&s)[N][4], const char *outer, const char *inner) {
        const int line = pitch<Format, features>;
#pragma unroll 2
        for (int piece = 0; piece < features / 4; piece++)
#pragma unroll
            for (int i = 0; i < 4 * N; i++) {
                const float4 x = ((const float4 *)(outer + row(i % 4) * line))[piece], y = ((const float4 *)(inner + column(i / 4, i % 4) * line))[piece];
                s[i / 4][i % 4] = fmaf(x.w, y.w, fmaf(x.z, y.z, fmaf(x.y, y.y, fmaf(x.x, y.x, s[i / 4][i % 4]))));
            }
    }

    template <int M, int N>
    static __device__ inline void weigh(float (&sum)[M][4], const float (&p)[N][4], const char *inner) {
#pragma unroll 1
        for (int mask = 0; mask < 4; mask++) // the four threads of a row have its weights
#pragma unroll
            for (int i = 0; i < 2 * N; i++) {
                const float weight[2] = {shuffle_xor(p[i / 2][i % 2], mask), shuffle_xor(p[i / 2][2 + i % 2], mask)};
                const float2 *token = (const float2 *)(inner + (column(i / 2, i % 2) ^ 2 * mask) * pitch<Format, 8 * M>) + threadIdx.x % 4;
#pragma unroll
                for (int n = 0; n < 4 * M; n++) sum[n / 4][n % 4] = fmaf(weight[n % 4 / 2], n % 2 ? token[n / 4 * 4].y : token[n / 4 * 4].x, sum[n / 4][n % 4]);
            }
    }
};

// A Head is the block's head and example of a tensor. It reads zeros beyond its tokens and features, so that no
// example sees another.
struct Head {
    const Attention &a;
    const Tensor &t;
    int tokens;

    __device__ inline i64 row(int token) const { return (i64)blockIdx.z * tokens + token; }
    __device__ inline int channel(int feature) const { return blockIdx.y * a.width + feature; }
    __device__ inline int left(int token, int feature) const { return token < tokens ? max(0, a.width - feature) : 0; }

    // load begins to bring a slice of the tokens from first on to shared memory.
    template <class Format, int rows, int features, bool unrolled>
    __device__ inline void load(char *to, int first, int slice) const {
        const int size = 16 / Format::piece, pieces = features / Format::piece, line = pitch<Format, features>;
        if (a.aligned && t.type == Format::type) {
            const char *from = (const char *)t.data + (row(first) * t.stride + channel(slice * features)) * size;
#pragma unroll(unrolled ? 4 : 1)
            for (int n = 0; n < rows * pieces; n += threads) {
                const int r = (n + threadIdx.x) / pieces, feature = (n + threadIdx.x) % pieces * Format::piece;
                if (n + threads <= rows * pieces || r < rows)
                    cp_async(to + r * line + feature * size, from + (r * t.stride + feature) * size, min(16, size * left(first + r, slice * features + feature)));
            }
            return;
        }
#pragma unroll 1
        for (int i = threadIdx.x; i < rows * features; i += threads) {
            const int token = first + i / features, feature = slice * features + i % features;
            set({to, line / size, Format::type}, i / features, i % features, left(token, feature) ? get(t, row(token), channel(feature)) : 0);
        }
    }

    // store sets a slice of the outer tile to factor·sum, or adds that. It goes through shared memory, to write whole chunks.
    template <int M>
    __device__ inline void store(const float (&sum)[M][4], float factor, int first, int slice, bool add) const {
        if (!t.data) return;
        float *tile = (float *)shared_memory;
        const int line = 8 * M + 8;
        __syncthreads(); // nobody reads what was there
#pragma unroll
        for (int i = 0; i < 4 * M; i++) tile[attention::row(i % 4) * line + column(i / 4, i % 4)] = factor * sum[i / 4][i % 4];
        __syncthreads();
#pragma unroll 1
        for (int i = threadIdx.x; i < outer_tokens * M; i += threads) {
            const int token = first + i / M, feature = 8 * (slice * M + i % M), n = min(8, left(token, feature));
            const float *from = tile + i / M * line + i % M * 8;
            if (a.aligned && n > 0) {
                float v[8] = {};
                if (add) get8(t, row(token), channel(feature) / 8, v);
#pragma unroll
                for (int j = 0; j < 8; j++) v[j] += from[j];
                set8(t, row(token), channel(feature) / 8, v);
                continue;
            }
#pragma unroll 1
            for (int j = 0; j < n; j++) set(t, row(token), channel(feature + j), from[j] + (add ? get(t, row(token), channel(feature + j)) : 0));
        }
    }

    // dot is this thread's part of the product of a token with that of another tensor. Four threads share it.
    __device__ inline float dot(const Tensor &other, int token) const {
        float sum = 0;
#pragma unroll 1
        for (int feature = threadIdx.x % 4 * 8; left(token, feature); feature += 32) {
            if (a.aligned && left(token, feature) >= 8) {
                float x[8], y[8];
                get8(t, row(token), channel(feature) / 8, x);
                get8(other, row(token), channel(feature) / 8, y);
#pragma unroll
                for (int j = 0; j < 8; j++) sum = fmaf(x[j], y[j], sum);
                continue;
            }
#pragma unroll 1
            for (int j = feature; j < min(feature + 8, a.width); j++) sum = fmaf(get(t, row(token), channel(j)), get(other, row(token), channel(j)), sum);
        }
        return sum;
    }
};

// over_row combines a number of the four threads that share a row.
template <class F>
__device__ inline float over_row(float x, F f) {
    x = f(x, shuffle_xor(x, 1));
    return f(x, shuffle_xor(x, 2));
}
__device__ inline float row_sum(float x) { return over_row(x, [](float x, float y) { return x + y; }); }

// Scores are a thread's share of a warp's 16 rows.
template <int tokens>
using Scores = float[tokens / 8][4];

enum Pass { forward, query_gradient, key_gradient };

// Block has what the three kernels share: the loop over inner tiles of so many tokens, with slices of so many features.
template <Pass pass, class Cores, int features, int tokens>
struct Block {
    typedef typename Cores::Format Format;
    static const bool keys = pass == key_gradient; // they are the outer side
    static const int outer_bytes = outer_tokens * pitch<Format, features>, inner_bytes = tokens * pitch<Format, features>;
    static const int stage_bytes = 2 * inner_bytes + 8 * tokens; // two tiles, and the lse and dots of their queries

    const Attention &a;
    const int first = divide(blockIdx.x, a.slices) * outer_tokens, slice = blockIdx.x - first / outer_tokens * a.slices.divisor;
    const int outer = keys ? a.keys : a.queries, inner = keys ? a.queries : a.keys;
    const i64 statistics = ((i64)blockIdx.z * gridDim.y + blockIdx.y) * ((a.queries + 7) / 8 * 8);
    const float factor = a.scale * 1.44269504f; // scores are exponents of 2

    __device__ inline int after(int s) const { return s + 1 == a.slices.divisor ? 0 : s + 1; }
    __device__ inline char *inner_tiles(int stage) const { return (char *)shared_memory + stage * stage_bytes; }
    __device__ inline char *outer_tiles(int s) const { return inner_tiles(2) + (a.resident ? s : 0) * (pass == forward ? 1 : 2) * outer_bytes; }

    __device__ inline void fetch_outer(int s) const {
        Head{a, keys ? a.k : a.q, outer}.template load<Format, outer_tokens, features, false>(outer_tiles(s), first, s);
        if (pass != forward) Head{a, keys ? a.v : a.dy, outer}.template load<Format, outer_tokens, features, false>(outer_tiles(s) + outer_bytes, first, s);
    }

    template <bool unrolled>
    __device__ inline void fetch_inner(int stage, int from, int s) const {
        char *to = inner_tiles(stage);
        Head{a, keys ? a.q : a.k, inner}.template load<Format, tokens, features, unrolled>(to, from, s);
        if (pass != forward || s == slice) Head{a, keys ? a.dy : a.v, inner}.template load<Format, tokens, features, unrolled>(to + inner_bytes, from, s);
        if (const int i = 4 * threadIdx.x, query = from + i % tokens; keys && i < 2 * tokens)
            cp_async(to + 2 * inner_bytes + 4 * i, (i < tokens ? a.lse : a.dots) + statistics + query, 4 * max(0, min(4, inner - query)));
    }

    // hide gives probability 0 to the inner tokens that do not exist, and to keys behind their query.
    __device__ inline void hide(Scores<tokens> &s, int from) const {
        if (from + tokens <= inner && !a.causal) return;
#pragma unroll
        for (int i = 0; i < tokens / 2; i++) {
            const int mine = first + row(i % 4), other = from + column(i / 4, i % 4);
            if (other >= inner || (a.causal && (keys ? mine > other : other > mine))) s[i / 4][i % 4] = float_of(0xff800000); // -∞
        }
    }

    // loop calls use(s, dp, tiles) for each inner tile: q·kᵀ and dy·vᵀ, and the block's slice of the inner side's two tiles.
    // That slice comes last, so that it is still in shared memory. The next tiles are loaded meanwhile.
    template <class Use>
    __device__ inline void loop(Use use) const {
        const bool busy = first + threadIdx.x / 32 * 16 < outer;
        int at = after(slice), stage = 0;
#pragma unroll 1
        for (int s = a.resident ? 0 : at; s < (a.resident ? a.slices.divisor : at + 1); s++) fetch_outer(s);
        fetch_inner<false>(stage, 0, at);
        for (int from = 0; from < inner; from += tokens) {
            Scores<tokens> s = {}, dp = {};
#pragma unroll 1
            for (bool last = false; !last; at = after(at), stage ^= 1) {
                last = at == slice;
                const int next = last ? from + tokens : from;
                cp_async_commit();
                cp_async_wait<0>();
                __syncthreads(); // this stage is there, and nobody reads the other
                if (next < inner) fetch_inner<Format::type == BF16>(stage ^ 1, next, after(at));
                if (busy) Cores::template scores<features>(s, outer_tiles(at), inner_tiles(stage));
                if (busy && pass != forward) Cores::template scores<features>(dp, outer_tiles(at) + outer_bytes, inner_tiles(stage) + inner_bytes);
                if (!a.resident && next < inner) {
                    __syncthreads();
                    fetch_outer(after(at));
                }
            }
            if (busy) hide(s, from), use(s, dp, inner_tiles(stage ^ 1));
        }
    }
};

// attend keeps each query's largest score so far, and shrinks its sums when that grows.
template <class Cores, int features, int tokens>
__device__ inline void attend(const Attention &a) {
    const Block<forward, Cores, features, tokens> b{a};
    float y[features / 8][4] = {}, top[2] = {-3e38f, -3e38f}, total[2] = {};
    b.loop([&](Scores<tokens> &p, Scores<tokens> &, const char *tiles) {
#pragma unroll
        for (int r = 0; r < 2; r++) {
            float next = p[0][2 * r];
#pragma unroll
            for (int i = 1; i < tokens / 4; i++) next = fmaxf(next, p[i / 2][2 * r + i % 2]);
            next = fmaxf(top[r], b.factor * over_row(next, [](float x, float y) { return fmaxf(x, y); }));
            const float shrink = power_of_two(top[r] - next);
            top[r] = next, total[r] *= shrink;
#pragma unroll
            for (int i = 0; i < features / 4; i++) y[i / 2][2 * r + i % 2] *= shrink;
#pragma unroll
            for (int i = 0; i < tokens / 4; i++) total[r] += p[i / 2][2 * r + i % 2] = power_of_two(fmaf(b.factor, p[i / 2][2 * r + i % 2], -next));
        }
        Cores::weigh(y, p, tiles + b.inner_bytes);
    });
#pragma unroll
    for (int r = 0; r < 2; r++) {
        total[r] = row_sum(total[r]);
        const float share = 1 / total[r];
#pragma unroll
        for (int i = 0; i < features / 4; i++) y[i / 2][2 * r + i % 2] *= share;
        const int query = b.first + row(2 * r);
        if (query < a.queries && b.slice == 0 && threadIdx.x % 4 == 0) a.lse[b.statistics + query] = top[r] + log2f(total[r]);
    }
    Head{a, a.y, a.queries}.store(y, 1, b.first, b.slice, false);
}

// give_queries also sets the dots, which give_keys reads.
template <class Cores, int features, int tokens>
__device__ inline void give_queries(const Attention &a) {
    const Block<query_gradient, Cores, features, tokens> b{a};
    float dq[features / 8][4] = {}, lse[2], dot[2];
#pragma unroll
    for (int r = 0; r < 2; r++) {
        const int query = b.first + row(2 * r);
        dot[r] = row_sum(Head{a, a.y, a.queries}.dot(a.dy, query)), lse[r] = a.lse[b.statistics + min(query, a.queries - 1)];
        if (query < a.queries && b.slice == 0 && threadIdx.x % 4 == 0) a.dots[b.statistics + query] = dot[r];
    }
    if (!a.dq.data) return;
    b.loop([&](Scores<tokens> &s, Scores<tokens> &dp, const char *tiles) {
#pragma unroll
        for (int i = 0; i < tokens / 2; i++) s[i / 4][i % 4] = power_of_two(fmaf(b.factor, s[i / 4][i % 4], -lse[i % 4 / 2])) * (dp[i / 4][i % 4] - dot[i % 4 / 2]);
        Cores::weigh(dq, s, tiles);
    });
    Head{a, a.dq, a.queries}.store(dq, a.scale, b.first, b.slice, a.add_q);
}

// give_keys has the scores transposed. dk and dv may be one tensor: the same thread writes a number of both.
template <class Cores, int features, int tokens>
__device__ inline void give_keys(const Attention &a) {
    const Block<key_gradient, Cores, features, tokens> b{a};
    float dk[features / 8][4] = {}, dv[features / 8][4] = {};
    b.loop([&](Scores<tokens> &p, Scores<tokens> &ds, const char *tiles) {
        const float2 *lse = (const float2 *)(tiles + 2 * b.inner_bytes) + threadIdx.x % 4, *dots = lse + tokens / 2;
#pragma unroll
        for (int i = 0; i < tokens / 2; i++) {
            const float2 l = lse[i / 4 * 4], d = dots[i / 4 * 4];
            p[i / 4][i % 4] = power_of_two(fmaf(b.factor, p[i / 4][i % 4], i % 2 ? -l.y : -l.x));
            ds[i / 4][i % 4] = p[i / 4][i % 4] * (ds[i / 4][i % 4] - (i % 2 ? d.y : d.x));
        }
        Cores::weigh(dv, p, tiles + b.inner_bytes);
        Cores::weigh(dk, ds, tiles);
    });
    Head{a, a.dk, a.keys}.store(dk, a.scale, b.first, b.slice, a.add_k);
    Head{a, a.dv, a.keys}.store(dv, 1, b.first, b.slice, a.add_v);
}

} // namespace attention

// The features of a slice and the tokens of an inner tile are those of attentionTiles in ../attention.go. The last two
// numbers are the blocks that a multiprocessor has registers for.
#define ATTENTION(suffix, Cores, features, tokens, blocks, key_blocks)                                                                                       \
    RESIDENT_KERNEL(attention_##features##_##suffix, 128, blocks, Attention) { attention::attend<attention::Cores, features, tokens>(a); }                   \
    RESIDENT_KERNEL(attention_queries_##features##_##suffix, 128, blocks, Attention) { attention::give_queries<attention::Cores, features, tokens>(a); }     \
    RESIDENT_KERNEL(attention_keys_##features##_##suffix, 128, key_blocks, Attention) { attention::give_keys<attention::Cores, features, tokens>(a); }
#define FLOAT32_ATTENTION(suffix, Cores) ATTENTION(suffix, Cores, 16, 32, 2, 2) ATTENTION(suffix, Cores, 48, 16, 2, 2) ATTENTION(suffix, Cores, 64, 16, 2, 2)
FLOAT32_ATTENTION(simt, CudaCores)
#ifdef TENSOR_CORES
FLOAT32_ATTENTION(f32, TensorCores<F32x3>)
ATTENTION(bf16, TensorCores<Bf16>, 16, 64, 3, 3)
ATTENTION(bf16, TensorCores<Bf16>, 48, 64, 3, 3)
ATTENTION(bf16, TensorCores<Bf16>, 64, 64, 3, 2)
ATTENTION(bf16, TensorCores<Bf16>, 80, 64, 3, 2)
ATTENTION(bf16, TensorCores<Bf16>, 128, 32, 3, 2)
#endif
