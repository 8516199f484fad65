// Resampling: blurs and crops, one axis at a time, and warps.
#pragma once
#include "sum.cuh"

// Planes are channels of each example, in any order: of a Tensor, or one after another.
struct Planes {
    void *data;
    int example, channel, pixel; // numbers from one to the next
    int type;
    __device__ inline i64 at(int c, int p) const { return (i64)blockIdx.y * example + (i64)c * channel + (i64)p * pixel; }
    // get and set are for the example of this block: the grid's second dimension counts them.
    __device__ inline float get(int c, int p) const { return ::get(Tensor{data, 1, type}, at(c, p), 0); }
    __device__ inline void set(int c, int p, float v) const { ::set(Tensor{data, 1, type}, at(c, p), 0, v); }
    __device__ inline void add(int c, int p, float v) const { set(c, p, get(c, p) + v); }
};

// each_item spreads the items of an example over the threads of its blocks.
template <class F>
__device__ inline void each_item(int count, F f) {
    for (int i = blockIdx.x * 256 + threadIdx.x; i < count; i += gridDim.x * 256) f(i);
}

// block_sum gives every thread of a block the sum of so many terms.
template <class F>
__device__ inline float block_sum(int count, F term) {
    float sum = 0;
    for (int i = threadIdx.x; i < count; i += 256) sum += term(i);
    sum = total(sum, [](float x, float y) { return x + y; });
    __syncthreads(); // before shared memory is used again
    return sum;
}

// Resample is y (+)= factor·(a linear map of x along one axis).
struct Resample {
    Planes y, x;
    int channels, height, width; // of y
    int vertical;
    int inputs; // the length of x along the axis
    int accumulate;
    float factor;
    __device__ inline int outputs() const { return vertical ? height : width; }
};

// Line reads a row or a column of a channel.
struct Line {
    const Planes &x;
    int channel, first, step;
    __device__ inline float operator()(int i) const { return x.get(channel, first + i * step); }
};

// resample_lines calls sum with an output's position along the axis, and its line of x.
template <class F>
__device__ inline void resample_lines(const Resample &a, F sum) {
    const int area = a.height * a.width;
    each_item(a.channels * area, [&](int i) {
        const int c = i / area, pixel = i % area, row = pixel / a.width, column = pixel % a.width;
        const int first = a.vertical ? column : row * a.inputs, step = a.vertical ? a.width : 1;
        const float v = a.factor * sum(a.vertical ? row : column, Line{a.x, c, first, step});
        a.y.set(c, pixel, a.accumulate ? a.y.get(c, pixel) + v : v);
    });
}

// Blur multiplies by a banded matrix.
struct Blur {
    Resample lines;
    const int *first;     // [output], the first input that it reads
    const float *weights; // [output][taps]
    int taps;
};

KERNEL(blur, 256, Blur) {
    resample_lines(a.lines, [&](int to, Line x) {
        float sum = 0;
        for (int t = 0; t < a.taps; t++) sum += a.weights[to * a.taps + t] * x(a.first[to] + t);
        return sum;
    });
}

struct Crop {
    Resample lines;
    Planes box;
};

// Triangles are the weights of a crop along an axis.
struct Triangles {
    int pixels;
    float start, step, radius; // in pixels
    __device__ inline Triangles(const Crop &a, int pixels, int outputs) : pixels(pixels) {
        const int axis = !a.lines.vertical;
        start = a.box.get(axis, 0) * pixels;
        step = a.box.get(2 + axis, 0) * pixels / outputs;
        radius = fmaxf(step, 1);
    }
    __device__ inline float centre(int output) const { return start + (output + 0.5f) * step - 0.5f; }
    __device__ inline float weight(int output, int pixel) const { return fmaxf(radius - fabsf(pixel - centre(output)), 0); }
    // sum is over the pixels under a triangle, times their weights.
    template <class F>
    __device__ inline float sum(int output, F x) const {
        float s = 0;
        const int end = within(centre(output) + radius + 1, pixels);
        for (int j = within(centre(output) - radius, pixels); j < end; j++) s += weight(output, j) * x(j);
        return s;
    }
    __device__ inline float area(int output) const {
        return fmaxf(sum(output, [](int) { return 1.0f; }), 1e-20f);
    }
    // within is an index from 0 to end, whatever the box holds.
    __device__ static inline int within(float x, int end) { return (int)fminf(fmaxf(x, 0), end); }
};

KERNEL(crop, 256, Crop) {
    const Triangles t(a, a.lines.inputs, a.lines.outputs());
    resample_lines(a.lines, [&](int output, Line x) { return t.sum(output, x) / t.area(output); });
}

// crop_backward gathers from the outputs whose triangles cover a pixel.
KERNEL(crop_backward, 256, Crop) {
    const int outputs = a.lines.inputs;
    const Triangles t(a, a.lines.outputs(), outputs);
    resample_lines(a.lines, [&](int pixel, Line dy) {
        int first = 0, end = outputs;
        if (t.step > 0) {
            const float middle = (pixel - t.centre(0)) / t.step, reach = t.radius / t.step + 1;
            first = t.within(middle - reach, outputs), end = t.within(middle + reach + 1, outputs);
        }
        float sum = 0;
        for (int i = first; i < end; i++)
            if (const float w = t.weight(i, pixel); w > 0) sum += w / t.area(i) * dy(i);
        return sum;
    });
}

struct WarpImage {
    Planes y, pixels, map;
    int channels, height, width;
};

KERNEL(warp_image, 256, WarpImage) {
    const unsigned char *pixels = (const unsigned char *)a.pixels.data + 4 * a.pixels.at(0, 0);
    const float cosine = a.map.get(0, 0), sine = a.map.get(1, 0), right = a.width - 1, bottom = a.height - 1;
    const auto between = [](float from, float to, float fraction) { return from + fraction * (to - from); };
    each_item(a.height * a.width, [&](int p) {
        const float u = p % a.width - right / 2 - a.map.get(2, 0), v = p / a.width - bottom / 2 - a.map.get(3, 0);
        const float x = fminf(fmaxf(cosine * u + sine * v + right / 2, 0), right), y = fminf(fmaxf(cosine * v - sine * u + bottom / 2, 0), bottom);
        const int column = (int)x, row = (int)y;
        for (int c = 0; c < a.channels; c++) {
            const auto across = [&](int r) {
                const unsigned char *left = pixels + (c * a.height + r) * a.width + column;
                return between(left[0] / 127.5f - 1, left[x < right] / 127.5f - 1, x - column);
            };
            a.y.set(c, p, between(across(row), across(row + (y < bottom)), y - row));
        }
    });
}
