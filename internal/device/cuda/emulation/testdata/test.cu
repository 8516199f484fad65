// Kernels that test the emulation, one broken in each way that it finds, and a
// program that launches one of them on two blocks:
//   test KERNEL THREADS BYTES <input >output
#include "tensor.cuh"

#include <stdio.h>
#include <stdlib.h>

struct Args {
    const char *in;
    float *out;
    int size; // of the input
};

// c[16][8] = a[16][k]·b[8][k]ᵀ, where a and b follow one another in the input.
// b may also be stored as b[k][8].
template <bool bf16, bool transpose>
__device__ inline void product(const Args &a) {
    const int row = a.size / 24, lane = threadIdx.x; // bytes of a row
    char *as = (char *)shared_memory, *bs = as + 16 * row;
    for (int i = 16 * lane; i < a.size; i += 16 * 32) cp_async(as + i, a.in + i, 16);
    cp_async_commit();
    cp_async_wait<0>();
    __syncthreads();
    float c[4] = {0, 0, 0, 0};
    for (int k = 0; k < row; k += 32) {
        u32 x[4], y[4];
        ldmatrix(x, as + lane % 16 * row + k + lane / 16 * 16);
        if (transpose) ldmatrix_trans(y, bs + (k / 2 + lane % 16) * 16);
        else ldmatrix(y, bs + lane % 8 * row + k + lane / 8 % 2 * 16);
        if (bf16) mma_bf16(c, x, y[0], y[1]);
        else mma_tf32(c, x, y[0], y[1]);
    }
    for (int i = 0; i < 4; i++) a.out[(lane / 4 + i / 2 * 8) * 8 + lane % 4 * 2 + i % 2] = c[i];
}
KERNEL(product_bf16, 32, Args) { product<true, false>(a); }
KERNEL(product_transposed, 32, Args) { product<true, true>(a); }
KERNEL(product_tf32, 32, Args) { product<false, false>(a); }

// Sums of a block's numbers: within warps, then over them.
KERNEL(sum, 64, Args) {
    __shared__ float warps[2];
    float x = ((const float *)a.in)[blockIdx.x * blockDim.x + threadIdx.x];
    for (int mask = 16; mask; mask /= 2) x += shuffle_xor(x, mask);
    if (threadIdx.x % 32 == 0) warps[threadIdx.x / 32] = x;
    __syncthreads();
    a.out[blockIdx.x * blockDim.x + threadIdx.x] = warps[0] + warps[1];
}

KERNEL(convert, 32, Args) {
    float x = ((const float *)a.in)[threadIdx.x];
    ((u32 *)a.out)[2 * threadIdx.x] = round_bf16(x, -x);
    ((u32 *)a.out)[2 * threadIdx.x + 1] = round_tf32(x);
}

// The last group of copies has not come when the first is there.
KERNEL(early, 32, Args) {
    cp_async(shared_memory + threadIdx.x, a.in, 4);
    cp_async_commit();
    cp_async(shared_memory + 32 + threadIdx.x, a.in, 16);
    cp_async_commit();
    cp_async_wait<1>();
    for (int i = 0; i < 2; i++)
        for (int j = 0; j < 2; j++) a.out[4 * threadIdx.x + 2 * i + j] = ((float *)(shared_memory + 32 * i + threadIdx.x))[j];
}

// Each warp reads the other's number without a barrier.
KERNEL(hasty, 64, Args) {
    __shared__ float x[64];
    x[threadIdx.x] = 1;
    a.out[blockIdx.x * 64 + threadIdx.x] = x[threadIdx.x ^ 32];
}

KERNEL(misaligned, 32, Args) { cp_async(shared_memory, a.in + 4 * threadIdx.x, 16); }
KERNEL(outside, 32, Args) { cp_async(shared_memory, a.in + 16 * threadIdx.x, 16); }
KERNEL(crooked, 32, Args) { *(uint4 *)(a.out + threadIdx.x) = make_uint4(0, 0, 0, 0); }
KERNEL(stray, 32, Args) { a.out[threadIdx.x << 20] = 0; }
KERNEL(before, 32, Args) { a.out[-1 - (int)threadIdx.x] = 0; }
KERNEL(greedy, 32, Args) { shared_memory[threadIdx.x << 8] = make_uint4(0, 0, 0, 0); }
KERNEL(uneven, 64, Args) {
    if (threadIdx.x < 32) __syncthreads();
}
KERNEL(divided, 32, Args) {
    if (threadIdx.x != 7) shuffle_xor(0, 1);
}
KERNEL(unseen, 128, Args) {
    float c[64] = {};
    cp_async(shared_memory, a.in, 16);
    cp_async_commit();
    cp_async_wait<0>();
    __syncthreads();
    wgmma_fence(c);
    wgmma(c, wgmma_descriptor(shared_memory), wgmma_descriptor(shared_memory));
    wgmma_commit();
    wgmma_wait(c);
}

extern "C" {
int cuCtxSetCurrent(void *), cuMemAlloc_v2(void **, size_t), cuMemHostAlloc(void **, size_t, unsigned), cuMemFree_v2(void *), cuStreamCreate(void **, unsigned),
    cuStreamSynchronize(void *), cuMemcpyHtoDAsync_v2(void *, const void *, size_t, void *), cuMemcpyDtoHAsync_v2(void *, void *, size_t, void *),
    cuModuleGetFunction(void **, void *, const char *),
    cuLaunchKernel(void *, unsigned, unsigned, unsigned, unsigned, unsigned, unsigned, unsigned, void *, void **, void **);
}

static void must(int error) {
    if (error) fprintf(stderr, "CUDA's error %d\n", error), exit(1);
}

int main(int, char **arguments) {
    static char input[1 << 20];
    const size_t size = fread(input, 1, sizeof input, stdin), result = atoi(arguments[3]);
    void *host, *in, *out, *stream, *kernel;
    must(cuCtxSetCurrent(arguments));
    must(cuMemHostAlloc(&host, size + result, 0));
    must(cuMemAlloc_v2(&in, size));
    must(cuMemAlloc_v2(&out, result));
    must(cuStreamCreate(&stream, 0));
    memcpy(host, input, size);
    must(cuMemcpyHtoDAsync_v2(in, host, size, stream));
    Args a{(char *)in, (float *)out, (int)size};
    void *parameters[] = {&a};
    must(cuModuleGetFunction(&kernel, nullptr, arguments[1]));
    must(cuLaunchKernel(kernel, 2, 1, 1, atoi(arguments[2]), 1, 1, 32 << 10, stream, parameters, nullptr));
    must(cuMemcpyDtoHAsync_v2(host, out, result, stream));
    must(cuStreamSynchronize(stream));
    fwrite(host, 1, result, stdout);
    must(cuMemFree_v2(out));
}
