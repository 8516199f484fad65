// The crop of a map of tokens, which ../../cropmap.go defines.
#pragma once
#include "resample.cuh"

namespace cropmap {

struct Cropping {
    Planes y, x, box;
    Planes cosines; // [row][vertical frequency], and then [column][horizontal frequency]
    Planes tokens;
    int vertical, horizontal; // frequencies
    int rows, columns;
    int channels, cohort;
    int whole; // examples in whole cohorts
    float contrast;
};

KERNEL(map_cosines, 256, Cropping) {
    const int down = a.rows * a.vertical;
    each_item(down + a.columns * a.horizontal, [&](int i) {
        const int axis = i >= down, n = axis ? a.horizontal : a.vertical, point = (i - axis * down) / n, k = (i - axis * down) % n;
        const float at = a.box.get(axis, 0) + a.box.get(2 + axis, 0) * (point + 0.5f) / (axis ? a.columns : a.rows);
        a.cosines.set(i, 0, cosf(3.14159265f * k * at) * sqrtf((k ? 2.f : 1.f) / n));
    });
}

KERNEL(map_tokens, 256, Cropping) {
    each_item(a.rows * a.columns * a.channels, [&](int i) {
        const int token = i / a.channels, down = token / a.columns * a.vertical, across = a.rows * a.vertical + token % a.columns * a.horizontal;
        float sum = 0;
        for (int v = 0; v < a.vertical; v++) {
            float along = 0;
            for (int u = 0; u < a.horizontal; u++) along += a.cosines.get(across + u, 0) * a.x.get((v * a.horizontal + u) * a.channels + i % a.channels, 0);
            sum += a.cosines.get(down + v, 0) * along;
        }
        a.tokens.set(i, 0, sum);
    });
}

KERNEL(map_centre, 256, Cropping) {
    const int count = a.rows * a.columns;
    const bool member = (int)blockIdx.y < a.whole;
    const float *cohort = (const float *)a.tokens.data + (i64)(blockIdx.y / a.cohort * a.cohort) * a.tokens.example;
    each_item(a.channels, [&](int c) {
        float sum = 0;
        for (int token = 0; member && token < a.cohort * count; token++) sum += cohort[token * a.channels + c];
        const float mean = sum / (a.cohort * count);
        for (int i = c; i < count * a.channels; i += a.channels) a.y.set(i, 0, member ? a.contrast * (a.tokens.get(i, 0) - mean) : 0);
    });
}

} // namespace cropmap
