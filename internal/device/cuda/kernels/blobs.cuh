// The search for blobs, which ../../blobs.go defines.
#pragma once
#include "resample.cuh"

namespace blobs {

struct Probe {
    int inner[2], outer[2];
};

struct Steps {
    float mean, deviation;
};

struct Candidate {
    float score;
    int pixel;
};

struct Search {
    Planes y, x, planes;
    const float *weights; // [plane][channel]
    const Probe *probes;  // [circle][probe]
    int channels, height, width, circles, of_circle;
    float evenness;

    // steps are those of the block's circle around a pixel of the block's plane.
    __device__ inline Steps steps(int pixel) const {
        const float *plane = (const float *)planes.data + planes.at(blockIdx.x / circles, 0);
        const int row = pixel / width, column = pixel % width;
        const auto at = [&](const int *offset) { return plane[min(max(row + offset[0], 0), height - 1) * width + min(max(column + offset[1], 0), width - 1)]; };
        const Probe *circle = probes + blockIdx.x % circles * of_circle;
        float sum = 0, squares = 0;
        for (int k = 0; k < of_circle; k++) {
            const float step = at(circle[k].inner) - at(circle[k].outer);
            sum += step, squares += step * step;
        }
        const float share = 1.f / of_circle, mean = sum * share;
        return {mean, sqrtf(fmaxf(squares * share - mean * mean, 0))};
    }
    __device__ inline float score(Steps s, float sign) const { return sign * s.mean - evenness * s.deviation; }
};

// blob_planes has a block for each plane.
KERNEL(blob_planes, 256, Search) {
    for (int p = threadIdx.x; p < a.height * a.width; p += 256) {
        float sum = 0;
        for (int c = 0; c < a.channels; c++) sum += a.weights[blockIdx.x * a.channels + c] * a.x.get(c, p);
        a.planes.set(blockIdx.x, p, sum);
    }
}

// vertex is where the parabola through three consecutive values peaks, within half a step of the middle one.
__device__ inline float vertex(float before, float middle, float after) {
    return fminf(fmaxf((after - before) / (2 * fmaxf(middle - before + (middle - after), 1e-12f)), -0.5f), 0.5f);
}

// report writes the block's best candidate. Pixel 0 lies on the border, and stands for none.
__device__ inline void report(const Search &a, Candidate own, float sign) {
    const Candidate top = total(own, [](Candidate x, Candidate y) { return y.score > x.score || (y.score == x.score && y.pixel < x.pixel) ? y : x; });
    __syncthreads(); // before shared memory is used again
    if (threadIdx.x > 0) return;
    const int first = 4 * (2 * blockIdx.x + (sign < 0)), p = top.pixel;
    const auto shift = [&](int step) { return vertex(a.score(a.steps(p - step), sign), top.score, a.score(a.steps(p + step), sign)); };
    a.y.set(first, 0, p ? p / a.width + shift(a.width) : 0);
    a.y.set(first + 1, 0, p ? p % a.width + shift(1) : 0);
    a.y.set(first + 2, 0, p ? sign * a.steps(p).mean : 0);
    a.y.set(first + 3, 0, top.score);
}

// blob_search has a block for each plane and circle.
KERNEL(blob_search, 256, Search) {
    Candidate bright{0, 0}, dark{0, 0};
    for (int p = a.width + threadIdx.x; p < (a.height - 1) * a.width; p += 256) {
        if (p % a.width == 0 || p % a.width == a.width - 1) continue;
        const Steps s = a.steps(p);
        if (a.score(s, 1) > bright.score) bright = {a.score(s, 1), p};
        if (a.score(s, -1) > dark.score) dark = {a.score(s, -1), p};
    }
    report(a, bright, 1);
    report(a, dark, -1);
}

} // namespace blobs
