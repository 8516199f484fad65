// Ops that take a chunk of channels of their result from those of a few pixels, and
// sums over pixels.
#pragma once
#include "sum.cuh"

// Chunks is a result of which every chunk is made on its own.
struct Chunks {
    Tensor value;
    Divider chunks; // of a row
    int count;      // in all examples
    int accumulate;
};

template <class F>
__device__ inline void each(const Chunks &y, F value) {
    for (int i = blockIdx.x * 256 + threadIdx.x; i < y.count; i += gridDim.x * 256) {
        const int row = divide(i, y.chunks), chunk = i - row * y.chunks.divisor;
        float v[8];
        value(row, chunk, v);
        if (y.accumulate) {
            float old[8];
            get8(y.value, row, chunk, old);
#pragma unroll
            for (int j = 0; j < 8; j++) v[j] += old[j];
        }
        set8(y.value, row, chunk, v);
    }
}

// Pointwise is y (+)= f(x, z) of values of one shape.
struct Pointwise {
    Chunks y;
    Tensor x, z;
    Divider pixels; // of an example
    float factor;
};

template <class F>
__device__ inline void map(const Pointwise &a, F f) {
    each(a.y, [&](int row, int chunk, float v[8]) {
        get8(a.x, row, chunk, v);
#pragma unroll
        for (int j = 0; j < 8; j++) v[j] = f(v[j]);
    });
}

template <class F>
__device__ inline void map2(const Pointwise &a, F f) {
    each(a.y, [&](int row, int chunk, float v[8]) {
        float z[8];
        get8(a.x, row, chunk, v);
        get8(a.z, row, chunk, z);
#pragma unroll
        for (int j = 0; j < 8; j++) v[j] = f(v[j], z[j]);
    });
}

KERNEL(fill, 256, Pointwise) {
    each(a.y, [&](int, int, float v[8]) {
#pragma unroll
        for (int j = 0; j < 8; j++) v[j] = a.factor;
    });
}
KERNEL(scale, 256, Pointwise) { map(a, [&](float x) { return a.factor * x; }); }
KERNEL(silu, 256, Pointwise) { map(a, [](float x) { return x * sigmoid(x); }); }
KERNEL(relu, 256, Pointwise) { map(a, [](float x) { return x < 0 ? 0 : x; }); } // NaN stays NaN
KERNEL(sum_of_two, 256, Pointwise) { map2(a, [](float x, float z) { return x + z; }); }
KERNEL(silu_backward, 256, Pointwise) { map2(a, [](float dy, float x) { return dy * silu_slope(x); }); }
KERNEL(relu_backward, 256, Pointwise) { map2(a, [](float dy, float y) { return y > 0 ? dy : 0; }); }
KERNEL(tangent, 256, Pointwise) { map(a, [](float x) { return 2 * sigmoid(2 * x) - 1; }); }
KERNEL(tangent_backward, 256, Pointwise) { map2(a, [](float dy, float y) { return dy * (1 - y * y); }); }

// add_channels adds the vector z of each example.
KERNEL(add_channels, 256, Pointwise) {
    each(a.y, [&](int row, int chunk, float v[8]) {
        float z[8];
        get8(a.x, row, chunk, v);
        get8(a.z, divide(row, a.pixels), chunk, z);
#pragma unroll
        for (int j = 0; j < 8; j++) v[j] += z[j];
    });
}

// Join is y (+)= the channels of x and, from split on, those of z. A slice of z
// begins where split is negative. It is for values that ../views.go cannot lay side by side.
struct Join {
    Chunks y;
    Tensor x, z;
    int channels, split;
};

KERNEL(join, 256, Join) {
    each(a.y, [&](int row, int chunk, float v[8]) {
        int channel = 8 * chunk;
        if (channel + 8 <= a.split) return get8(a.x, row, chunk, v);
        if (channel >= a.split && a.split % 8 == 0) return get8(a.z, row, chunk - a.split / 8, v);
        for (int j = 0; j < 8; j++, channel++)
            v[j] = channel >= a.channels ? 0 : channel < a.split ? get(a.x, row, channel) : get(a.z, row, channel - a.split);
    });
}

// Plane is a value with the size of its images.
struct Plane {
    Tensor value;
    int height, width;
    __device__ inline void get(int example, int row, int column, int chunk, float v[8]) const {
        get8(value, (i64)(example * height + row) * width + column, chunk, v);
    }
};

// Resize is an op between images and such of half the size.
struct Resize {
    Chunks y;
    Plane x, z;
    Divider width, height; // of y
};

template <class F>
__device__ inline void each_pixel(const Resize &a, F value) {
    each(a.y, [&](int pixel, int chunk, float v[8]) {
        int line = divide(pixel, a.width), example = divide(line, a.height);
        value(example, line - example * a.height.divisor, pixel - line * a.width.divisor, chunk, v);
    });
}

KERNEL(upsample, 256, Resize) {
    each_pixel(a, [&](int example, int row, int column, int chunk, float v[8]) { a.x.get(example, row / 2, column / 2, chunk, v); });
}

// quad reads the four pixels that belong to one of half the size.
__device__ inline void quad(const Plane &x, int example, int row, int column, int chunk, float v[4][8]) {
#pragma unroll
    for (int i = 0; i < 4; i++) x.get(example, 2 * row + i / 2, 2 * column + i % 2, chunk, v[i]);
}

KERNEL(upsample_backward, 256, Resize) {
    each_pixel(a, [&](int example, int row, int column, int chunk, float v[8]) {
        float q[4][8];
        quad(a.x, example, row, column, chunk, q);
#pragma unroll
        for (int j = 0; j < 8; j++) v[j] = (q[0][j] + q[1][j]) + (q[2][j] + q[3][j]);
    });
}

// largest returns the maximum of channel j and the first pixel that holds it; NaN is
// larger than any number.
__device__ inline float largest(const float q[4][8], int j, int &pixel) {
    float top = q[0][j];
    pixel = 0;
#pragma unroll
    for (int i = 1; i < 4; i++)
        if (top == top && !(q[i][j] <= top)) top = q[i][j], pixel = i;
    return top;
}

KERNEL(max_pool, 256, Resize) {
    each_pixel(a, [&](int example, int row, int column, int chunk, float v[8]) {
        float q[4][8];
        int pixel;
        quad(a.x, example, row, column, chunk, q);
#pragma unroll
        for (int j = 0; j < 8; j++) v[j] = largest(q, j, pixel);
    });
}

// largest_of_nine sets v to the maxima of the window of a pixel of half the size, and pixel to
// the first that holds each. It sees zeros beyond the border; NaN is larger than any number.
__device__ inline void largest_of_nine(const Plane &plane, int example, int row, int column, int chunk, float v[8], int pixel[8]) {
    for (int i = 0; i < 9; i++) {
        float x[8] = {0, 0, 0, 0, 0, 0, 0, 0};
        const int r = 2 * row + i / 3 - 1, c = 2 * column + i % 3 - 1;
        if (r >= 0 && r < plane.height && c >= 0 && c < plane.width) plane.get(example, r, c, chunk, x);
#pragma unroll
        for (int j = 0; j < 8; j++)
            if (i == 0 || (v[j] == v[j] && !(x[j] <= v[j]))) v[j] = x[j], pixel[j] = i;
    }
}

KERNEL(max_pool_wide, 256, Resize) {
    each_pixel(a, [&](int example, int row, int column, int chunk, float v[8]) {
        int pixel[8];
        largest_of_nine(a.x, example, row, column, chunk, v, pixel);
    });
}

// max_pool_wide_backward gathers from the windows that a pixel lies in, which are up to four.
KERNEL(max_pool_wide_backward, 256, Resize) {
    each_pixel(a, [&](int example, int row, int column, int chunk, float v[8]) {
#pragma unroll
        for (int j = 0; j < 8; j++) v[j] = 0;
        for (int r = row / 2; r <= (row + 1) / 2 && r < a.z.height; r++)
            for (int c = column / 2; c <= (column + 1) / 2 && c < a.z.width; c++) {
                float top[8], dy[8];
                int pixel[8];
                largest_of_nine(a.x, example, r, c, chunk, top, pixel);
                a.z.get(example, r, c, chunk, dy);
#pragma unroll
                for (int j = 0; j < 8; j++)
                    if (pixel[j] == (row - 2 * r + 1) * 3 + column - 2 * c + 1) v[j] += dy[j];
            }
    });
}

// max_pool_backward takes x from the op's input and z from the gradient of its result.
// An odd last row or column has no part in it.
KERNEL(max_pool_backward, 256, Resize) {
    each_pixel(a, [&](int example, int row, int column, int chunk, float v[8]) {
#pragma unroll
        for (int j = 0; j < 8; j++) v[j] = 0;
        if (row / 2 >= a.z.height || column / 2 >= a.z.width) return;
        float q[4][8], dy[8];
        int pixel;
        quad(a.x, example, row / 2, column / 2, chunk, q);
        a.z.get(example, row / 2, column / 2, chunk, dy);
#pragma unroll
        for (int j = 0; j < 8; j++) {
            largest(q, j, pixel);
            if (pixel == row % 2 * 2 + column % 2) v[j] = dy[j];
        }
    });
}

// PixelSums are the sums over the pixels of each example's channels. A block does a few
// chunks of an example.
struct PixelSums {
    Tensor x;
    Parts to;
    int pixels, channels, chunks;
};

KERNEL(sum_pixels, 256, PixelSums) {
    const Share s = share(a.chunks, a.pixels);
    const int chunk = blockIdx.x * a.chunks + s.chunk;
    float sum[8] = {0, 0, 0, 0, 0, 0, 0, 0}, *sums = (float *)shared_memory;
    for (int p = 0; 8 * chunk < a.channels && p < s.count; p++) {
        float v[8];
        get8(a.x, (i64)blockIdx.y * a.pixels + s.row + p * s.rows, chunk, v);
#pragma unroll
        for (int i = 0; i < 8; i++) sum[i] += v[i];
    }
    add_shares(sums, sum, a.chunks);
    for (int i = threadIdx.x; i < 8 * a.chunks; i += 256) {
        int channel = 8 * blockIdx.x * a.chunks + i;
        if (channel < a.channels) give(a.to, blockIdx.y, channel, sums[i]);
    }
}
