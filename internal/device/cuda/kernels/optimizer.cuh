// Adam on the flat trainable vector, rounded as on the processor.
#pragma once
#include "resample.cuh"

struct AddGradient {
    float *sum;
    const float *gradient;
    int size;
};

KERNEL(add_gradient, 256, AddGradient) {
    each_item(a.size, [&](int i) { a.sum[i] += a.gradient[i]; });
}

struct Adam {
    float *weights, *first, *second;
    float *sums; // [parts][size]
    int size, parts;
    float beta1, rest1, beta2, rest2, rate, correction, keep, eps, noise_variance, noise_floor; // Go's AdamStep
};

KERNEL(adam, 256, Adam) {
    each_item(a.size, [&](int i) {
        float g = 0;
        for (i64 at = i; at < (i64)a.parts * a.size; at += a.size) g += a.sums[at], a.sums[at] = 0;
        const float m = a.beta1 * a.first[i] + a.rest1 * g, v = a.beta2 * a.second[i] + a.rest2 * (g * g), corrected = v / a.correction;
        const float divisor = a.noise_variance > 0 ? sqrtf(fmaxf(corrected - a.noise_variance, a.noise_floor)) : sqrtf(corrected) + a.eps;
        a.first[i] = m, a.second[i] = v;
        a.weights[i] = a.weights[i] * a.keep - a.rate * m / divisor;
    });
}

// AddRounded adds a summed gradient times scale to integers, each term within ±limit.
struct AddRounded {
    int *sum;
    const float *gradient;
    int *failed; // set if a number is not finite
    double scale;
    int size, limit;
};

KERNEL(add_rounded, 256, AddRounded) {
    each_item(a.size, [&](int i) {
        const double v = (double)a.gradient[i] * a.scale, most = a.limit;
        if (v - v != 0)
            *a.failed = 1;
        else
            a.sum[i] += (int)rint(v < -most ? -most : v > most ? most : v);
    });
}
