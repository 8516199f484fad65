// Texture statistics and their gradient, one level of the pyramid at a time. Go's package
// texture defines them, and the constants here.
#pragma once
#include "resample.cuh"

namespace textures {

const int bands = 16, tones = 6, responses = bands + tones, oriented = 8, globals = 4, anisotropies = 2;
const int magnitude_at = bands, contrast_at = magnitude_at + bands, tone_at = contrast_at + 1, global_at = tone_at + tones;
const int position_at = global_at + globals + anisotropies, inherited_at = position_at + 7;
const int most_channels = 64, shared_row = most_channels + 1; // rows of odd length spread over the banks
const float min_contrast = 0.01f, flatness = 0.05f, peak_weight = 5, root_of_two = 1.41421356f;

struct Level {
    Planes image, features;
    Planes matrices;   // the parts of the Gram matrix, or its gradient
    Planes statistics; // or their gradient, from the level's first on
    Planes d_image, d_features;
    const float *weights, *biases, *positions, *whitening;
    int colours, side; // of the filters
    int height, width, channels;
    int parts;
    int accumulate; // to d_image
    __device__ inline int area() const { return height * width; }
    __device__ inline float weight(int filter, int colour, int row, int column) const {
        return weights[((filter * colours + colour) * side + row) * side + column];
    }
};

// respond applies the filters at a pixel, repeating the image's border. It returns the root of the local contrast.
__device__ inline float respond(const Level &a, int pixel, float r[responses]) {
#pragma unroll
    for (int k = 0; k < responses; k++) r[k] = a.biases[k];
    for (int c = 0; c < a.colours; c++)
        for (int i = 0; i < a.side; i++)
            for (int j = 0; j < a.side; j++) {
                const int row = min(max(pixel / a.width + i - a.side / 2, 0), a.height - 1);
                const int column = min(max(pixel % a.width + j - a.side / 2, 0), a.width - 1);
                const float x = a.image.get(c, row * a.width + column);
#pragma unroll
                for (int k = 0; k < responses; k++) r[k] += a.weight(k, c, i, j) * x;
            }
    float power = 0;
#pragma unroll
    for (int k = 0; k < bands; k++) power += r[k] * r[k];
    return sqrtf(sqrtf(power / bands + min_contrast * min_contrast));
}

// each_source calls f with the channels of which a global channel is the mean, and their signs.
template <class F>
__device__ inline void each_source(int global, F f) {
    if (global < globals) return f(contrast_at + global, 1.0f);
    for (int band = 0; band < oriented; band++)
        if (band / 2 % 2 == global - globals) f(magnitude_at + band, band < oriented / 2 ? 1.0f : -1.0f);
}

// Square is a block's product of a side of up to most_channels, of which each thread has 4x4 elements.
struct Square {
    int n, row, column;
    float sum[4][4];
    __device__ inline explicit Square(int n) : n(n), row(threadIdx.x / 16), column(threadIdx.x % 16), sum{} {}
    // add adds x·yᵀ for two matrices of n rows and so many columns in shared memory.
    __device__ inline void add(const float *x, const float *y, int columns) {
        for (int k = 0; k < columns; k++) {
            float u[4], v[4];
#pragma unroll
            for (int i = 0; i < 4; i++) u[i] = x[min(row + 16 * i, n - 1) * shared_row + k], v[i] = y[min(column + 16 * i, n - 1) * shared_row + k];
#pragma unroll
            for (int i = 0; i < 4; i++)
#pragma unroll
                for (int j = 0; j < 4; j++) sum[i][j] += u[i] * v[j];
        }
    }
    // each calls f with the row, the column and the value of this thread's elements.
    template <class F>
    __device__ inline void each(F f) const {
#pragma unroll
        for (int i = 0; i < 4; i++)
#pragma unroll
            for (int j = 0; j < 4; j++)
                if (row + 16 * i < n && column + 16 * j < n) f(row + 16 * i, column + 16 * j, sum[i][j]);
    }
};

// whitened is W·m·W for a symmetric matrix m of the given elements. Shared memory holds W and the other factor.
template <class F>
__device__ inline Square whitened(const Level &a, F element) {
    const int n = a.channels;
    float *w = (float *)shared_memory, *m = w + most_channels * shared_row;
    for (int i = threadIdx.x; i < n * n; i += 256) w[i / n * shared_row + i % n] = a.whitening[i], m[i / n * shared_row + i % n] = element(i / n, i % n);
    __syncthreads();
    Square left(n), both(n);
    left.add(w, m, n);
    __syncthreads();
    left.each([&](int row, int column, float v) { m[row * shared_row + column] = v; });
    __syncthreads();
    both.add(m, w, n);
    return both;
}

// packed is the place of an element in the upper triangle of a symmetric matrix of side n.
__device__ inline int packed(int row, int column, int n) { return row * n - row * (row + 1) / 2 + column; }

// peaked is the channel of a level's i-th pair of peaks.
__device__ inline int peaked(int i) { return i < 3 ? 9 + i : tone_at + i - 3; }

struct Extreme {
    float value;
    int pixel;
};

// extreme gives every thread of a block the first pixel at which sign times a channel is greatest.
__device__ inline int extreme(const Level &a, int channel, float sign) {
    const auto greater = [](Extreme x, Extreme y) { return y.value > x.value || (y.value == x.value && y.pixel < x.pixel) ? y : x; };
    Extreme top{sign * a.features.get(channel, 0), 0};
    for (int p = threadIdx.x; p < a.area(); p += 256) top = greater(top, Extreme{sign * a.features.get(channel, p), p});
    top = total(top, greater);
    __syncthreads(); // before shared memory is used again
    return top.pixel;
}

// each_peak calls f in one thread with the statistic, the channel and the pixel of both peaks of the block's channel.
template <class F>
__device__ inline void each_peak(const Level &a, F f) {
    const int channel = peaked(blockIdx.x), first = a.channels * (a.channels + 1) / 2 + 2 * blockIdx.x;
    for (int greatest = 0; greatest < 2; greatest++) {
        const int pixel = extreme(a, channel, greatest ? 1 : -1);
        if (threadIdx.x == 0) f(first + greatest, channel, pixel);
    }
}

// texture_features sets the channels that follow from a pixel's neighbourhood and position.
KERNEL(texture_features, 256, Level) {
    each_item(a.area(), [&](int p) {
        float r[responses];
        const float root = respond(a, p, r);
#pragma unroll
        for (int k = 0; k < bands; k++) a.features.set(k, p, r[k] / root), a.features.set(magnitude_at + k, p, fabsf(r[k] / root));
        a.features.set(contrast_at, p, root - flatness / root);
#pragma unroll
        for (int k = 0; k < tones; k++) a.features.set(tone_at + k, p, k < a.colours ? r[bands + k] : fabsf(r[bands + k]));
        for (int c = position_at; c < min(a.channels, inherited_at); c++) a.features.set(c, p, a.positions[(c - position_at) * a.area() + p]);
    });
}

// texture_means has a block for each global channel.
KERNEL(texture_means, 256, Level) {
    const float sum = block_sum(a.area(), [&](int p) {
        float v = 0;
        each_source(blockIdx.x, [&](int c, float sign) { v += sign * a.features.get(c, p); });
        return v;
    });
    for (int p = threadIdx.x; p < a.area(); p += 256) a.features.set(global_at + blockIdx.x, p, sum / a.area());
}

// texture_gram has a block for each part, which sums every parts-th tile of pixels.
KERNEL(texture_gram, 256, Level) {
    const int tile = shared_row - 1, n = a.channels;
    float *x = (float *)shared_memory;
    Square gram(n);
    for (int first = blockIdx.x * tile; first < a.area(); first += a.parts * tile) {
        const int pixels = min(tile, a.area() - first);
        for (int i = threadIdx.x; i < n * pixels; i += 256) x[i / pixels * shared_row + i % pixels] = a.features.get(i / pixels, first + i % pixels);
        __syncthreads();
        gram.add(x, x, pixels);
        __syncthreads();
    }
    gram.each([&](int row, int column, float v) { a.matrices.set(blockIdx.x, row * n + column, v); });
}

// texture_whiten has one block, which adds the parts up, and whitens and packs their matrix.
KERNEL(texture_whiten, 256, Level) {
    const int n = a.channels;
    const Square white = whitened(a, [&](int row, int column) {
        float sum = 0;
        for (int part = 0; part < a.parts; part++) sum += a.matrices.get(part, row * n + column);
        return sum / a.area();
    });
    white.each([&](int row, int column, float v) {
        if (row <= column) a.statistics.set(packed(row, column, n), 0, (row == column ? 1 : root_of_two) * v);
    });
}

// texture_peaks has a block for each peaked channel.
KERNEL(texture_peaks, 256, Level) {
    each_peak(a, [&](int statistic, int c, int p) { a.statistics.set(statistic, 0, peak_weight * a.features.get(c, p)); });
}

// texture_whiten_backward leaves the matrix that takes a pixel's features to their gradient.
KERNEL(texture_whiten_backward, 256, Level) {
    const int n = a.channels;
    const Square white = whitened(a, [&](int row, int column) {
        return (row == column ? 2 : root_of_two) / a.area() * a.statistics.get(packed(min(row, column), max(row, column), n), 0);
    });
    white.each([&](int row, int column, float v) { a.matrices.set(0, row * n + column, v); });
}

// texture_gram_backward sets the features' gradient, 16 channels of a pixel by a thread.
KERNEL(texture_gram_backward, 256, Level) {
    const int n = a.channels;
    const float *matrix = (const float *)a.matrices.data + a.matrices.at(0, 0);
    each_item(n / 16 * a.area(), [&](int i) {
        const int first = i / a.area() * 16, p = i % a.area();
        float sum[16] = {};
        for (int k = 0; k < n; k++) {
            const float x = a.features.get(k, p), *row = matrix + k * n + first; // it is symmetric
#pragma unroll
            for (int j = 0; j < 16; j++) sum[j] += row[j] * x;
        }
#pragma unroll
        for (int j = 0; j < 16; j++) a.d_features.set(first + j, p, sum[j]);
    });
}

KERNEL(texture_peaks_backward, 256, Level) {
    each_peak(a, [&](int statistic, int c, int p) { a.d_features.add(c, p, peak_weight * a.statistics.get(statistic, 0)); });
}

KERNEL(texture_means_backward, 256, Level) {
    const float mean = block_sum(a.area(), [&](int p) { return a.d_features.get(global_at + blockIdx.x, p); }) / a.area();
    for (int p = threadIdx.x; p < a.area(); p += 256) each_source(blockIdx.x, [&](int c, float sign) { a.d_features.add(c, p, sign * mean); });
}

// texture_features_backward replaces the first channels of the features' gradient by that of the responses.
KERNEL(texture_features_backward, 256, Level) {
    each_item(a.area(), [&](int p) {
        float r[responses], d[bands];
        const float root = respond(a, p, r);
        float d_root = a.d_features.get(contrast_at, p) * (1 + flatness / (root * root));
#pragma unroll
        for (int k = 0; k < bands; k++) {
            d[k] = a.d_features.get(k, p) + copysignf(1, r[k]) * a.d_features.get(magnitude_at + k, p);
            d_root -= d[k] * r[k] / (root * root);
        }
        const float by_contrast = d_root / (2 * bands * root * root * root);
#pragma unroll
        for (int k = 0; k < bands; k++) a.d_features.set(k, p, d[k] / root + by_contrast * r[k]);
#pragma unroll
        for (int k = 0; k < tones; k++) a.d_features.set(bands + k, p, (k < a.colours ? 1 : copysignf(1, r[bands + k])) * a.d_features.get(tone_at + k, p));
    });
}

// texture_filters_backward gathers a pixel's gradient, with that of its repetitions beyond the border.
KERNEL(texture_filters_backward, 256, Level) {
    const int margin = a.side / 2;
    each_item(a.colours * a.area(), [&](int item) {
        const int c = item / a.area(), p = item % a.area(), y = p / a.width, x = p % a.width;
        const int top = y == 0 ? -margin : y, bottom = y == a.height - 1 ? y + margin : y;
        const int left = x == 0 ? -margin : x, right = x == a.width - 1 ? x + margin : x;
        float sum = a.accumulate ? a.d_image.get(c, p) : 0;
        for (int i = 0; i < a.side; i++)
            for (int j = 0; j < a.side; j++)
                for (int row = max(top + margin - i, 0); row <= min(bottom + margin - i, a.height - 1); row++)
                    for (int column = max(left + margin - j, 0); column <= min(right + margin - j, a.width - 1); column++)
                        for (int k = 0; k < responses; k++) sum += a.weight(k, c, i, j) * a.d_features.get(k, row * a.width + column);
        a.d_image.set(c, p, sum);
    });
}

} // namespace textures
