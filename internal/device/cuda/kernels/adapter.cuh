// An example's gradients of an adapter, in bfloat16. Each kernel reads the wide side of
// the adapter once, and that is nearly all of its time. ../adapter.go plans them.
//
// The grid is [chunks of the rank, blocks of channels, examples], so that the blocks which read the same pixels run together
// and share them in the cache. A warp takes 32 channels of 32 pixels at a time.
#pragma once
#include "patch.cuh"
#include "sum.cuh"

// AdapterGradient is weights[channel][tap][rank] (+)= Σ wide[pixel][channel]·narrow[tap of pixel][rank].
//
// For the up-projection, wide is the gradient of y and narrow is g. Its kernel also sets
// dh = scale·silu'(h)·upᵀ·wide, and gives the sums of wide over the pixels.
struct AdapterGradient {
    Source wide, narrow, h; // no h, no SiLU
    u32 *dh;
    const float *up; // [channel][rank]
    Parts weights, sums;
    Grid grid;
    int top, left; // the first tap's offset; the others lie above and to the left
    int shift;     // 2^shift warps lie side by side, and the others below them
    int stage_bytes;
    float scale;
};

#ifdef TENSOR_CORES
namespace adapter {

const int stages = 3; // that of ../adapter.go

// A Stage has some pixels of the wide value, the patch of the narrow one around them, and their h.
struct Stage { char *wide, *narrow, *h; };

// up_fragments lays the up-projection out as the second operand of products over the channels.
__device__ inline void up_fragments(const AdapterGradient &a, u32 *to) {
    const int rank = a.narrow.channels;
    for (int i = threadIdx.x; i < 128 << a.shift; i += 256) {
        const int channel = i / 32 * 8 + i % 4 * 2, r = 8 * blockIdx.x + i % 32 / 4;
        const auto weight = [&](int c) { return c < a.wide.channels && r < rank ? a.up[c * rank + r] : 0; };
        to[i] = round_bf16(weight(channel), weight(channel + 1));
    }
}

// give_dh sets dh of the 16 pixels of a stage from row on, whose first is pixel in the example.
__device__ inline void give_dh(const AdapterGradient &a, const Stage &s, int pitch, const u32 *up, int row, int pixel) {
    const int lane = threadIdx.x % 32, pixels = a.grid.pixels.divisor;
    float dg[4] = {};
#pragma unroll 2
    for (int step = 0; step < 2 << a.shift; step++) {
        u32 dy[4];
        ldmatrix(dy, s.wide + (row + lane % 16) * pitch + 32 * step + lane / 16 * 16);
        mma_bf16(dg, dy, up[64 * step + lane], up[64 * step + 32 + lane]);
    }
#pragma unroll
    for (int half = 0; half < 2; half++) {
        const int own = 8 * half + lane / 4;
        if (pixel + own >= pixels) continue;
        float first = a.scale * dg[2 * half], second = a.scale * dg[2 * half + 1];
        if (a.h.data) {
            const u32 h = ((const u32 *)s.h)[4 * (row + own) + lane % 4];
            first *= silu_slope(low(h)), second *= silu_slope(high(h));
        }
        a.dh[4 * (((i64)blockIdx.z * pixels + pixel + own) * gridDim.x + blockIdx.x) + lane % 4] = round_bf16(first, second);
    }
}

template <int side, bool is_up>
__device__ inline void gradient(const AdapterGradient &a) {
    const int taps = side * side, columns = taps + is_up; // of 8 numbers; the last of an up-projection multiplies by 1
    const int lane = threadIdx.x % 32, warp = threadIdx.x / 32;
    const int channels = 32 << a.shift, rows = 256 >> a.shift, pitch = 2 * channels + 16, channel0 = blockIdx.y * channels;
    const int own_channel = 32 * (warp & ((1 << a.shift) - 1)), own_row = 32 * (warp >> a.shift);
    const int pixels = a.grid.pixels.divisor, begin = blockIdx.z * pixels, end = begin + pixels, patch = a.grid.before + rows + a.grid.after;
    char *zeros = (char *)shared_memory + stages * a.stage_bytes;
    u32 *up = (u32 *)(zeros + 16);
    const auto stage = [&](int s) {
        char *at = (char *)shared_memory + s % stages * a.stage_bytes;
        return Stage{at, at + rows * pitch, at + rows * pitch + 16 * patch};
    };
    const auto fetch = [&](int s) {
        if (const int first = begin + s * rows; first < end) {
            const Stage to = stage(s);
            load_patch(to.wide, pitch, a.wide, a.grid, first, rows, begin, end, channel0, channels / 8, a.shift + 2);
            load_patch(to.narrow, 16, a.narrow, a.grid, first - a.grid.before, patch, begin, end, 8 * blockIdx.x, 1, 0);
            if (is_up && a.h.data) load_patch(to.h, 16, a.h, a.grid, first, rows, begin, end, 8 * blockIdx.x, 1, 0);
        }
        cp_async_commit();
    };
#pragma unroll 1
    for (int s = 0; s < stages - 1; s++) fetch(s);
    if (threadIdx.x == 0) *(uint4 *)zeros = make_uint4(0, 0, 0, 0);
    if (is_up) up_fragments(a, up);

    float sum[2][columns][4] = {};
    for (int s = 0, pixel0 = 0; pixel0 < pixels; s++, pixel0 += rows) {
        cp_async_wait<stages - 2>();
        __syncthreads(); // stage s is there, and nobody reads the one before it
        fetch(s + stages - 1);
        const Stage now = stage(s);
        if (is_up)
            for (int row = 16 * warp; row < rows && pixel0 + row < pixels; row += 128) give_dh(a, now, pitch, up, row, pixel0 + row);
        if (pixel0 + own_row >= pixels || channel0 + own_channel >= a.wide.channels) continue;
        u32 wide[2][2][4]; // by half of the pixels, and of the channels
#pragma unroll
        for (int i = 0; i < 4; i++) {
            const int row = own_row + i / 2 * 16 + lane / 16 * 8 + lane % 8;
            ldmatrix_trans(wide[i / 2][i % 2], pixel0 + row < pixels ? now.wide + row * pitch + 2 * own_channel + i % 2 * 32 + lane / 8 % 2 * 16 : zeros);
        }
        const int pixel = pixel0 + own_row + lane, outside = ~(pixel < pixels ? taps_inside(a.grid, pixel) : 0);
#pragma unroll
        for (int tap = 0; tap < columns; tap++) {
            const u32 ones = 0x3f803f80;
            u32 narrow[4] = {ones, ones, ones, ones};
            const int dy = a.top - tap / side, dx = a.left - tap % side;
            if (tap < taps) ldmatrix_trans(narrow, tap_bits(dy, dx) & outside ? zeros : now.narrow + 16 * (a.grid.before + own_row + lane + dy * a.grid.width.divisor + dx));
#pragma unroll
            for (int i = 0; i < 4; i++) mma_bf16(sum[i % 2][tap], wide[i / 2][i % 2], narrow[i / 2 * 2], narrow[i / 2 * 2 + 1]);
        }
    }

    // The warps that lie below each other add their sums up, in their order.
    __syncthreads();
    float *parts = (float *)shared_memory; // [warp][channel][column]
#pragma unroll
    for (int i = 0; i < 8 * columns; i++) {
        const int half = i / (4 * columns), tap = i / 4 % columns, k = i % 4;
        parts[(32 * warp + 16 * half + k / 2 * 8 + lane / 4) * 8 * columns + 8 * tap + lane % 4 * 2 + k % 2] = sum[half][tap][k];
    }
    __syncthreads();
    const int rank = a.narrow.channels;
    for (int i = threadIdx.x; i < min(channels, a.wide.channels - channel0) * 8 * columns; i += 256) {
        const int channel = channel0 + i / (8 * columns), tap = i / 8 % columns, r = 8 * blockIdx.x + i % 8;
        float total = parts[i];
        for (int part = 1; part < 8 >> a.shift; part++) total += parts[part * channels * 8 * columns + i];
        if (tap < taps && r < rank) give(a.weights, blockIdx.z, (channel * taps + tap) * rank + r, total);
        if (tap == taps && r == 0) give(a.sums, blockIdx.z, channel, total);
    }
}

} // namespace adapter

RESIDENT_KERNEL(adapter_down_3, 256, 2, AdapterGradient) { adapter::gradient<3, false>(a); }
RESIDENT_KERNEL(adapter_down_1, 256, 3, AdapterGradient) { adapter::gradient<1, false>(a); }
RESIDENT_KERNEL(adapter_up, 256, 3, AdapterGradient) { adapter::gradient<1, true>(a); }
#endif
