// The match of a cohort's statistics, and the preconditioned step of its images.
#pragma once
#include "resample.cuh"

namespace steering {

// Of Go's package logistic.
const float bias_input = 0.2f, min_logit = -30;

// block_norm is the L2 norm of so many numbers, but at least 1e-10, so that it can divide.
template <class F>
__device__ inline float block_norm(int count, F x) {
    return sqrtf(block_sum(count, [&](int i) { return x(i) * x(i); }) + 1e-20f);
}

struct Match {
    Tensor x;
    Planes d;
    Planes mismatch, input, logits, residual, ascent; // vectors of each example
    const int *row, *target;                          // each example's class, and its row of the means
    const float *centre, *gains, *metric, *pooled, *relevance, *means, *weights, *known;
    const float *skews; // [statistic][up, down]
    int features;
    int first;  // the feature of x's first statistic
    int inputs; // of a row of the weights
    int classes, cohort;
    int whole; // examples in whole cohorts
    float classifier, temperature;
    __device__ inline int leader() const { return blockIdx.y / cohort * cohort; }
    __device__ inline int own_class() const { return row[leader()]; }
    __device__ inline float feature(int example, int j) const { return j < first ? pooled[j] : (get(x, example, j - first) - centre[j]) * gains[j]; }
};

// match_means sets the mismatch of each example, and of those in its cohort that share its target.
KERNEL(match_means, 256, Match) {
    each_item(a.features, [&](int j) {
        const int target = a.target[blockIdx.y];
        float sum = 0, members = 0;
        for (int example = a.leader(); example < a.leader() + a.cohort; example++)
            if (a.target[example] == target) sum += a.feature(example, j), members++;
        a.mismatch.set(j, 0, (a.means[(i64)target * a.features + j] - sum / members) * a.metric[j]);
    });
}

// match_input has one block.
KERNEL(match_input, 256, Match) {
    const auto x = [&](int j) { return (a.feature(blockIdx.y, j) - a.pooled[j]) * a.relevance[j]; };
    const float norm = block_norm(a.features, x);
    for (int j = threadIdx.x; j < a.features; j += 256) a.input.set(j, 0, x(j) / norm);
}

// match_logits has a block for each class.
KERNEL(match_logits, 256, Match) {
    const float *w = a.weights + (i64)blockIdx.x * a.inputs;
    const float sum = block_sum(a.features, [&](int j) { return w[j] * a.input.get(j, 0); });
    if (threadIdx.x == 0) a.logits.set(blockIdx.x, 0, (sum + bias_input * w[a.features]) / a.temperature);
}

// match_residual has one block. It sets the gradient of the class's log probability by the logits.
KERNEL(match_residual, 256, Match) {
    float top = a.logits.get(0, 0);
    for (int k = 1; k < a.classes; k++) top = fmaxf(top, a.logits.get(k, 0));
    const auto odds = [&](int k) { return expf(fmaxf(a.logits.get(k, 0) - top, min_logit)); };
    const float sum = block_sum(a.classes, odds);
    for (int k = threadIdx.x; k < a.classes; k += 256) a.residual.set(k, 0, (k == a.own_class()) - odds(k) / sum);
}

// match_ascent takes that gradient to the input.
KERNEL(match_ascent, 256, Match) {
    each_item(a.features, [&](int j) {
        float sum = 0;
        for (int k = 0; k < a.classes; k++) sum += a.residual.get(k, 0) * a.weights[(i64)k * a.inputs + j];
        a.ascent.set(j, 0, sum);
    });
}

// match_direction has one block, also for an example beyond the whole cohorts.
KERNEL(match_direction, 256, Match) {
    const int count = a.features - a.first;
    if ((int)blockIdx.y >= a.whole) return each_item(count, [&](int i) { a.d.set(i, 0, 0); });
    const float radial = block_sum(a.features, [&](int j) { return a.ascent.get(j, 0) * a.input.get(j, 0); });
    const auto ascent = [&](int j) { return (a.ascent.get(j, 0) - radial * a.input.get(j, 0)) * a.relevance[j]; }; // the input's norm is fixed
    const auto mismatch = [&](int j) { return a.mismatch.get(j, 0); };
    const float length = block_norm(a.features, mismatch), slope = block_norm(a.features, ascent);
    const float weight = fminf(a.classifier * a.residual.get(a.own_class(), 0), 1) * length / slope;
    each_item(count, [&](int i) {
        const int j = a.first + i;
        const float d = (a.known[a.own_class()] != 0 ? mismatch(j) + weight * ascent(j) : mismatch(j)) * a.gains[j];
        a.d.set(i, 0, d * a.skews[2 * i + !(d > 0)]);
    });
}

struct Momentum {
    Planes velocity, variance, averaging, image;
    Planes direction, chroma; // images
    Planes power, norm;       // a plane and a number
    Planes contrast, mean;    // likewise
    int channels, area;
    float decay, gain, epsilon, masking, floor;
};

// momentum_split moves each channel's difference from the channels' mean from direction to chroma.
KERNEL(momentum_split, 256, Momentum) {
    each_item(a.area, [&](int p) {
        float luma = 0;
        for (int c = 0; c < a.channels; c++) luma += a.direction.get(c, p) / a.channels;
        for (int c = 0; c < a.channels; c++) a.chroma.set(c, p, a.direction.get(c, p) - luma), a.direction.set(c, p, luma);
    });
}

// momentum_norm has one block.
KERNEL(momentum_norm, 256, Momentum) {
    const float norm = block_norm(a.channels * a.area, [&](int i) { return a.direction.get(i / a.area, i % a.area); });
    if (threadIdx.x == 0) a.norm.set(0, 0, norm);
}

// momentum_power brings the direction to a root mean square of 1, and takes the channels' mean of its square.
KERNEL(momentum_power, 256, Momentum) {
    const float factor = sqrtf(a.channels * a.area) / a.norm.get(0, 0);
    each_item(a.area, [&](int p) {
        float power = 0;
        for (int c = 0; c < a.channels; c++) {
            const float d = factor * a.direction.get(c, p);
            a.direction.set(c, p, d);
            power += d * d;
        }
        a.power.set(0, p, power / a.channels);
    });
}

// momentum_contrast finds the blurred image where the chroma was.
KERNEL(momentum_contrast, 256, Momentum) {
    each_item(a.area, [&](int p) {
        float power = 0;
        for (int c = 0; c < a.channels; c++) {
            const float detail = a.image.get(c, p) - a.chroma.get(c, p);
            power += detail * detail;
        }
        a.contrast.set(0, p, power / a.channels + a.floor);
    });
}

// momentum_mean has one block.
KERNEL(momentum_mean, 256, Momentum) {
    const float sum = block_sum(a.area, [&](int p) { return a.contrast.get(0, p); });
    if (threadIdx.x == 0) a.mean.set(0, 0, sum / a.area);
}

KERNEL(momentum_mask, 256, Momentum) {
    each_item(a.area, [&](int p) {
        const float mask = sqrtf((1 + a.masking) / (1 + a.masking * a.mean.get(0, 0) / a.contrast.get(0, p)));
        for (int c = 0; c < a.channels; c++) a.direction.set(c, p, mask * a.direction.get(c, p));
    });
}

KERNEL(momentum_update, 256, Momentum) {
    const float averaging = a.averaging.get(0, 0);
    each_item(a.area, [&](int p) {
        const float variance = (1 - averaging) * a.variance.get(0, p) + averaging * a.power.get(0, p), gain = a.gain / sqrtf(variance + a.epsilon);
        a.variance.set(0, p, variance);
        for (int c = 0; c < a.channels; c++) a.velocity.set(c, p, a.decay * a.velocity.get(c, p) + gain * a.direction.get(c, p));
    });
}

struct Descent {
    Planes x, velocity, rate;
    int channels, area;
};

KERNEL(descend, 256, Descent) {
    each_item(a.channels * a.area, [&](int i) {
        const int c = i % a.channels, p = i / a.channels;
        const float x = a.x.get(c, p) + a.rate.get(0, 0) * a.velocity.get(c, p);
        a.x.set(c, p, x < -1 ? -1 : x > 1 ? 1 : x); // NaN stays
    });
}

struct WeightedSums {
    Planes y, x, weights;
    int rows, tokens, width;
};

KERNEL(weighted_sums, 256, WeightedSums) {
    each_item(a.rows * a.width, [&](int i) {
        float sum = 0;
        for (int t = 0; t < a.tokens; t++) sum += a.weights.get(i / a.width * a.tokens + t, 0) * a.x.get(t * a.width + i % a.width, 0);
        a.y.set(i, 0, sum);
    });
}

} // namespace steering
