// The Gaussian noise of diffusion, which ../../resident.go defines. It is not the noise of privacy.
#pragma once
#include "tensor.cuh"

// Noise is device.Noise.
struct Noise {
    u32 seed[4];
    float signal, noise;
    int count;
};

// philox is Philox4x32-10 (Salmon et al. 2011) of a counter.
__device__ inline uint4 philox(uint4 c, u32 key0, u32 key1) {
#pragma unroll
    for (int round = 0; round < 10; round++, key0 += 0x9e3779b9, key1 += 0xbb67ae85)
        c = make_uint4(__umulhi(0xcd9e8d57, c.z) ^ c.y ^ key0, 0xcd9e8d57 * c.z, __umulhi(0xd2511f53, c.x) ^ c.w ^ key1, 0xd2511f53 * c.x);
    return c;
}

// noised is number i of an input.
__device__ inline float noised(const Noise &n, int i, float x) {
    if (i >= n.count) return x;
    const uint4 bits = philox(make_uint4(i, 0, n.seed[2], n.seed[3]), n.seed[0], n.seed[1]);
    const float radius = sqrtf(-2 * logf(((bits.x >> 8) + 1) * 0x1p-24f));
    return n.signal * x + n.noise * (radius * cospif((bits.y >> 8) * 0x1p-23f));
}
