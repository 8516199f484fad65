// Operands of matrix products: how their rows and columns are found in memory and
// brought to shared memory, piece by piece of 16 bytes.
#pragma once
#include "tensor.cuh"

// Operand is a matrix whose rows are the pixels of a grid and whose columns are
// the channels that each tap of a kernel sees from there, in runs of whole chunks:
// each tap's first run, each tap's second one, and so on, so that the same pixels are
// read by one tap soon after the other. With one tap it is a tensor as it lies in
// memory.
// Beyond the plane of the source there are zeros. Rows of a packed weight are its
// output channels.
//
// Tap (i, j) of pixel (y, x) sees the source's pixel ((scale·y + top + sign·i)/step,
// (scale·x + left + sign·j)/step), and zeros where that leaves a remainder.
struct Operand {
    const void *data;
    i64 batch;       // numbers from one product of a batch to the next
    i64 example;     // from one example to the next
    Divider grid, grid_width, run, taps, kernel_width, step;
    int type, stride;
    int height, width, channels; // of the source
    int scale, top, left, sign;
    int rows;
    int direct; // pieces are of the product's format
};

// Formats: what a piece of 16 bytes holds and how fragments are multiplied, with so many
// steps of a k-tile unrolled as registers allow.
struct Bf16 {
    static const int type = BF16, piece = 8, unrolled = 4;
    static __device__ inline void put(void *shared, const float *v) { *(uint4 *)shared = narrow(v); }
    struct A { u32 r[4]; };
    struct B { u32 r[2]; };
    static __device__ inline A a(const u32 r[4]) { return {{r[0], r[1], r[2], r[3]}}; }
    static __device__ inline B b(u32 r0, u32 r1) { return {{r0, r1}}; }
    static __device__ inline void multiply(float c[4], const A &a, const B &b) { mma_bf16(c, a.r, b.r[0], b.r[1]); }
};

// F32x3 multiplies float32 numbers as sums of two of TF32's: all but the product of
// the two small ones, which is below float32's own rounding.
struct F32x3 {
    static const int type = F32, piece = 4, unrolled = 1;
    static __device__ inline void put(void *shared, const float *v) { *(float4 *)shared = make_float4(v[0], v[1], v[2], v[3]); }
    struct A { u32 big[4], small[4]; };
    struct B { u32 big[2], small[2]; };
    static __device__ inline void split(u32 r, u32 &big, u32 &small) {
        big = round_tf32(float_of(r));
        small = round_tf32(float_of(r) - float_of(big));
    }
    static __device__ inline A a(const u32 r[4]) {
        A f;
#pragma unroll
        for (int i = 0; i < 4; i++) split(r[i], f.big[i], f.small[i]);
        return f;
    }
    static __device__ inline B b(u32 r0, u32 r1) {
        B f;
        split(r0, f.big[0], f.small[0]);
        split(r1, f.big[1], f.small[1]);
        return f;
    }
    // The tensor cores truncate their sums, which would pull long ones towards 0: they begin
    // anew each time, and the thread adds, which rounds to nearest.
    static __device__ inline void multiply(float c[4], const A &a, const B &b) {
        float t[4] = {0, 0, 0, 0};
        mma_tf32(t, a.small, b.big[0], b.big[1]);
        mma_tf32(t, a.big, b.small[0], b.small[1]);
        mma_tf32(t, a.big, b.big[0], b.big[1]);
#pragma unroll
        for (int i = 0; i < 4; i++) c[i] += t[i];
    }
};

// Access is what a tile takes for granted of its operand, the less the slower.
enum Access {
    plain,  // one tap, which sees the pixel itself; whole pieces of the format
    window, // whole pieces of the format, no step
    general,
};

// Place is what a row's window is laid on: the source's pixel (y, x), which lies at
// pixel unless there is a step: then pixel is the first of the example.
struct Place {
    const char *pixel;
    int y, x;
};

template <Access access>
__device__ inline Place place(const Operand &o, const char *data, int row) {
    const int size = o.type == F32 ? 4 : 2, outside = -(1 << 30); // no tap leads from there into the source
    if (access == plain) return {data + (i64)row * o.stride * size, row < o.rows ? 0 : outside, 0};
    int example = divide(row, o.grid), pixel = row - example * o.grid.divisor;
    int y = divide(pixel, o.grid_width), x = pixel - y * o.grid_width.divisor;
    Place p = {data + example * o.example * size, o.scale * y + o.top, o.scale * x + o.left};
    if (access == window || o.step.divisor == 1) p.pixel += (i64)(p.y * o.width + p.x) * o.stride * size;
    if (row >= o.rows) p.y = outside;
    return p;
}

// Column is a piece of a column: where its tap leads and how many of its channels
// exist.
struct Column {
    int y, x, channels;
    i64 offset; // bytes, from what Place has
};

template <class Format, Access access>
__device__ inline Column column(const Operand &o, int number, int end) {
    const int size = o.type == F32 ? 4 : 2;
    if (access == plain) return {0, 0, number < end ? max(0, min(Format::piece, o.channels - number)) : 0, (i64)number * size};
    int runs = divide(number / 8, o.run), across = divide(runs, o.taps), tap = runs - across * o.taps.divisor;
    int channel = number - 8 * (runs - across) * o.run.divisor;
    int i = divide(tap, o.kernel_width), j = tap - i * o.kernel_width.divisor;
    Column c = {o.sign * i, o.sign * j, number < end ? max(0, min(Format::piece, o.channels - channel)) : 0, (i64)channel * size};
    if (access == window || o.step.divisor == 1) c.offset += (i64)(c.y * o.width + c.x) * o.stride * size;
    return c;
}

// load begins to bring a piece of a row to shared memory.
template <class Format, Access access>
__device__ inline void load(const Operand &o, const Place &p, const Column &c, void *shared) {
    const int size = 16 / Format::piece;
    if (access == plain) {
        cp_async(shared, p.pixel + c.offset, p.y == 0 ? c.channels * size : 0);
        return;
    }
    int y = p.y + c.y, x = p.x + c.x;
    if (access == window) {
        cp_async_cached(shared, p.pixel + c.offset, (u32)y < (u32)o.height && (u32)x < (u32)o.width ? c.channels * size : 0);
        return;
    }
    const char *from = p.pixel + c.offset;
    if (o.step.divisor > 1) {
        int row = divide(max(y, 0), o.step), column = divide(max(x, 0), o.step);
        from += (i64)(row * o.width + column) * o.stride * (o.type == F32 ? 4 : 2);
        y = row * o.step.divisor == y ? row : -1;
        x = column * o.step.divisor == x ? column : -1;
    }
    const bool inside = (u32)y < (u32)o.height && (u32)x < (u32)o.width;
    if (o.direct) {
        cp_async(shared, from, inside ? c.channels * size : 0);
        return;
    }
    float v[8] = {0, 0, 0, 0, 0, 0, 0, 0};
#pragma unroll
    for (int i = 0; i < Format::piece; i++)
        if (inside && i < c.channels) v[i] = o.type == F32 ? ((const float *)from)[i] : float_of((u32)((const u16 *)from)[i] << 16);
    Format::put(shared, v);
}

// A Tile is a stage's part of an operand: 128 bytes of the shared dimension for
// each of its R rows or, if transposed, columns. Pieces are permuted within a
// line so that fragments are read without conflicts of banks.
const int line = 128;

template <class Format, int R, bool transposed, Access access, int threads>
struct Tile {
    static const int depth = line / 16 * Format::piece; // of the shared dimension
    static const int pieces = transposed ? R / Format::piece : 8; // of a line
    static const int lines = transposed ? depth : R;
    static const int loads = (pieces * lines + threads - 1) / threads;
    static const bool guarded = pieces * lines % threads != 0;
    static const int bytes = R * line;

    const char *data;
    int first;
    Place places[transposed || access == plain ? 1 : loads]; // plain ones are found faster than kept
    Column columns[transposed ? loads : 1];

    // at permutes within groups of 8 pieces; the last group may be smaller, but is a
    // power of two.
    static __device__ inline int at(int l, int piece) {
        const int swap = piece < pieces / 8 * 8 ? 7 : pieces % 8 - 1;
        return (l * pieces + ((piece & ~swap) | ((piece ^ l) & swap))) * 16;
    }
    // piece counts those of the tile for load i of this thread.
    static __device__ inline int piece(int i) { return threadIdx.x + i * threads; }

    // begin prepares for the rows, or columns if transposed, from start to end.
    __device__ inline void begin(const Operand &o, i64 batch, int start, int end) {
        data = (const char *)o.data + batch * o.batch * (o.type == F32 ? 4 : 2);
        first = start;
#pragma unroll
        for (int i = 0; i < loads; i++) {
            if (transposed)
                columns[i] = column<Format, access>(o, start + piece(i) % pieces * Format::piece, end);
            else if (access != plain)
                places[i] = place<access>(o, data, start + piece(i) / pieces);
        }
    }

    // fetch brings the numbers from depth·k-tile on of the shared dimension, which ends
    // at end.
    __device__ inline void fetch(const Operand &o, int ktile, int end, char *shared) {
        Column c;
        if (!transposed) c = column<Format, access>(o, ktile * depth + threadIdx.x % pieces * Format::piece, end);
#pragma unroll
        for (int i = 0; i < loads; i++) {
            int p = piece(i), l = p / pieces, k = p % pieces;
            if (guarded && p >= pieces * lines) break;
            if (transposed)
                load<Format, access>(o, place<access>(o, data, ktile * depth + l), columns[i], shared + at(l, k));
            else
                load<Format, access>(o, access == plain ? place<access>(o, data, first + l) : places[i], c, shared + at(l, k));
        }
    }

    // fragment reads 16 rows or columns from r on and 32 bytes of the shared
    // dimension: four 8x8 matrices, those of the second half of rows second if
    // rowsFirst, else third.
    static __device__ inline void fragment(u32 f[4], const char *shared, int r, int step, bool rowsFirst) {
        int lane = threadIdx.x % 32, in = lane % 8, second = lane / 8 % 2, third = lane / 16;
        int row = r + 8 * (rowsFirst ? second : third), half = rowsFirst ? third : second;
        if (R % 16 != 0) row = min(row, R - 8); // the last pair of columns has only one
        if (!transposed) {
            ldmatrix(f, shared + (row + in) * line + ((2 * step + half) ^ in) * 16); // at, with less to compute
        } else if (Format::piece == 8) {
            ldmatrix_trans(f, shared + at(16 * step + 8 * half + in, row / 8));
        } else {
#pragma unroll
            for (int i = 0; i < 4; i++) {
                int m = min(r + 8 * (rowsFirst ? i % 2 : i / 2) + lane / 4, R - 1);
                int k = 8 * step + 4 * (rowsFirst ? i / 2 : i % 2) + lane % 4;
                f[i] = *(const u32 *)(shared + at(k, m / 4) + m % 4 * 4);
            }
        }
    }
};
