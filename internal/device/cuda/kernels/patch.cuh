// A patch is a range of consecutive pixels in shared memory: those of a tile, and before and after them
// the pixels that its taps reach. It is read once and serves all taps, which differ by an offset.
//
// A patch may hold pixels of other examples. A tap that leaves its own image reads a row of zeros
// instead, so that no example sees another.
#pragma once
#include "tensor.cuh"

// Grid is the larger side of a convolution. Where the stride is 2, the other side is coarse: it has
// the pixels of even rows and columns.
struct Grid {
    Divider pixels, width;
    int height, coarse_height, coarse_width;
    int before, after; // pixels of a patch beside its tile's
};

// coarse_row returns the row of a coarse value that a row of the grid stands for, or -1.
__device__ inline int coarse_row(const Grid &g, int row) {
    const int example = divide(row, g.pixels), pixel = row - example * g.pixels.divisor;
    const int y = divide(pixel, g.width), x = pixel - y * g.width.divisor;
    if ((x | y) & 1 || y / 2 >= g.coarse_height || x / 2 >= g.coarse_width) return -1;
    return (example * g.coarse_height + y / 2) * g.coarse_width + x / 2;
}

// A tap lies up to reach pixels away in each direction. tap_bits names its row and its column, and
// no_tap is a bit that no pixel has.
const int reach = 2, no_tap = 1 << 10;
__device__ inline int tap_bits(int dy, int dx) { return 1 << (reach + dy) | 32 << (reach + dx); }

// taps_inside has the bits of the rows and columns around a pixel that lie in its image.
__device__ inline int taps_inside(const Grid &g, int pixel) {
    const int y = divide(pixel, g.width), x = pixel - y * g.width.divisor;
    const auto inside = [](int at, int size) { return (1 << min(2 * reach + 1, size - at + reach)) - (1 << max(0, reach - at)); };
    return inside(y, g.height) | inside(x, g.width.divisor) << 5;
}

// Source is a value in bfloat16 that patches are read from.
struct Source {
    const u16 *data;
    int stride, channels;
    int coarse;
};

// load_patch begins to copy count rows of the grid from first on, as far as they lie in [begin, end). Of each it
// takes so many chunks from a channel on, at most 2^shift; channels that do not exist become zeros.
__device__ inline void load_patch(char *to, int pitch, const Source &s, const Grid &g, int first, int count, int begin, int end, int channel, int chunks, int shift) {
    const int chunk = threadIdx.x & ((1 << shift) - 1), step = 256 >> shift;
    if (chunk >= chunks) return;
    channel += 8 * chunk;
    const int bytes = 2 * max(0, min(8, s.channels - channel)), last = min(first + count, end);
    int row = max(first, begin) + (threadIdx.x >> shift);
    to += (row - first) * pitch + 16 * chunk;
    if (s.coarse) {
        for (; row < last; row += step, to += step * pitch) {
            const int from = coarse_row(g, row);
            cp_async(to, s.data + (i64)max(from, 0) * s.stride + channel, from < 0 ? 0 : bytes);
        }
        return;
    }
    const u16 *from = s.data + (i64)row * s.stride + channel;
#pragma unroll 2
    for (; row < last; row += step, to += step * pitch, from += step * s.stride) cp_async(to, from, bytes);
}
