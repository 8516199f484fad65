// A sampler's step, which ../../denoising.go defines.
#pragma once
#include "noise.cuh"
#include "resample.cuh"

// DenoisingStep is device.DenoisingStep.
struct DenoisingStep {
    float guidance, clean_from_x, clean_from_prediction, limit, from_x, from_clean, from_last;
    Noise noise;
    bool conditional;
};

struct Denoising {
    const DenoisingStep *steps;              // [lane]
    float *x;                                // [lane][input]
    float *prediction, *conditional, *last; // [lane][size]
    int input, size;
};

KERNEL(denoise, 256, Denoising) {
    const DenoisingStep s = a.steps[blockIdx.y];
    float *const x = a.x + (i64)blockIdx.y * a.input;
    each_item(a.size, [&](int i) {
        const i64 at = (i64)blockIdx.y * a.size + i;
        float guided = a.prediction[at];
        if (s.conditional) {
            a.conditional[at] = guided;
            return;
        }
        if (s.guidance != 0) guided += s.guidance * (a.conditional[at] - guided);
        float clean = s.clean_from_x * x[i] + s.clean_from_prediction * guided;
        clean = clean < -s.limit ? -s.limit : clean > s.limit ? s.limit : clean; // fminf would hide a NaN
        float next = s.from_x * x[i] + s.from_clean * clean;
        if (s.from_last != 0) next += s.from_last * a.last[at];
        a.last[at] = clean;
        a.prediction[at] = x[i] = noised(s.noise, i, next);
    });
}
