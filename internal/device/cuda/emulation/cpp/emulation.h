// CUDA's own names and those of machine.cuh, for kernels that run on the CPU in
// tests. Each thread of a block is a fiber; machine.cpp runs them, driver.cpp
// gives them the face of NVIDIA's driver.
#pragma once
#include <math.h>
#include <stddef.h>
#include <string.h>
#include <type_traits>

#define __device__
#define __shared__ static __thread // all threads of a block run on one of the system's

struct uint3 { u32 x, y, z; };
struct alignas(16) uint4 { u32 x, y, z, w; };
struct alignas(8) float2 { float x, y; };
struct alignas(16) float4 { float x, y, z, w; };
inline uint4 make_uint4(u32 x, u32 y, u32 z, u32 w) { return {x, y, z, w}; }
inline float4 make_float4(float x, float y, float z, float w) { return {x, y, z, w}; }

extern __thread uint3 threadIdx, blockIdx, blockDim, gridDim;
extern __thread uint4 *shared_memory;

namespace emulation {

// Kernel is one of the functions that KERNEL defines.
struct Kernel {
    const char *name;
    int threads, args;     // of a block, at most; bytes
    int shared = 48 << 10; // bytes that a launch may ask for
    bool loaded = false;
    void (*run)(const void *args);
    Kernel *next;
    Kernel(const char *name, int threads, int args, void (*run)(const void *)) : name(name), threads(threads), args(args), run(run), next(all) { all = this; }
    static Kernel *all;
};

// launch runs all blocks and returns when they have ended.
void launch(const Kernel &, uint3 grid, int threads, int shared, const void *args);

// allocated tells whether an allocation of the fake driver holds these bytes.
bool allocated(const void *at, size_t bytes);

// A Meeting is what the lanes of a warp do together. It is called once, with what
// each of them brought, when all have come.
typedef void (*Meeting)(void **lanes);
void meet(Meeting, void *mine);
void block_barrier(void **), fragments(void **), transposed(void **), product_bf16(void **), product_tf32(void **), product_wgmma(void **);

struct Load { u32 *r; const void *row; };
struct Product { float *c; const u32 *a; u32 b[2]; };
struct Wgmma { float *c; u64 a, b; const u32 *registers; int columns; }; // a lies in the registers, if there are any

void copy_wait(int newest);
void begin_product(Wgmma), product_wait(int newest);

} // namespace emulation

#define KERNEL(name, threads, Args) \
    static void name(const Args &a); \
    static emulation::Kernel name##_kernel(#name, threads, sizeof(Args), [](const void *a) { name(*(const Args *)a); }); \
    static void name(const Args &a)
#define RESIDENT_KERNEL(name, threads, blocks, Args) KERNEL(name, threads, Args)

void cp_async(void *shared, const void *global, int bytes);
inline void cp_async_cached(void *shared, const void *global, int bytes) { cp_async(shared, global, bytes); }
void cp_async_commit();
template <int n>
inline void cp_async_wait() { emulation::copy_wait(n); }

inline void __syncthreads() { emulation::meet(emulation::block_barrier, nullptr); }

inline void ldmatrix(u32 r[4], const void *row) {
    emulation::Load l{r, row};
    emulation::meet(emulation::fragments, &l);
}
inline void ldmatrix_trans(u32 r[4], const void *row) {
    emulation::Load l{r, row};
    emulation::meet(emulation::transposed, &l);
}
inline void mma_bf16(float c[4], const u32 a[4], u32 b0, u32 b1) {
    emulation::Product p{c, a, {b0, b1}};
    emulation::meet(emulation::product_bf16, &p);
}
inline void mma_tf32(float c[4], const u32 a[4], u32 b0, u32 b1) {
    emulation::Product p{c, a, {b0, b1}};
    emulation::meet(emulation::product_tf32, &p);
}

#define WARPGROUPS
// A matrix is its address here, for the tensor cores swizzle pieces by bits of the address. They
// begin at the last moment, wgmma_wait, and multiply what has been committed.
inline u64 wgmma_descriptor(const void *shared) { return (u64)shared; }
inline u64 wgmma_advance(u64 matrix, int step) { return matrix + 32 * step; }
inline void wgmma_fence(float *) {}
inline void wgmma(float c[64], u64 a, u64 b) { emulation::begin_product({c, a, b, nullptr, 128}); }
template <int size>
inline void wgmma(float (&c)[size], const u32 (&a)[4], u64 b) { emulation::begin_product({c, 0, b, a, 2 * size}); }
void wgmma_commit();
template <int n = 0>
inline void wgmma_wait(float *) { emulation::product_wait(n); }
void fence_async_proxy();

template <class T>
inline T shuffle_xor(T x, int mask) {
    struct Exchange { T mine, got; int mask; } e{x, x, mask};
    emulation::meet([](void **lanes) {
        for (int l = 0; l < 32; l++) {
            Exchange *e = (Exchange *)lanes[l];
            e->got = ((Exchange *)lanes[(l ^ e->mask) & 31])->mine;
        }
    }, &e);
    return e.got;
}

inline float __uint_as_float(u32 x) {
    float f;
    memcpy(&f, &x, 4);
    return f;
}
inline u32 __float_as_uint(float f) {
    u32 x;
    memcpy(&x, &f, 4);
    return x;
}

inline u32 round_bf16(float low, float high) {
    u32 r[2] = {__float_as_uint(low), __float_as_uint(high)};
    for (u32 &x : r) x = (x & 0x7fffffff) > 0x7f800000 ? 0x7fff : (x + 0x7fff + (x >> 16 & 1)) >> 16;
    return r[0] | r[1] << 16;
}
inline u32 round_tf32(float f) {
    u32 x = __float_as_uint(f);
    return f != f ? 0x7fffffff : (x + 0x1000) & 0xffffe000; // ties away from zero
}

inline void prefetch(const void *) {}
inline float flushed(float x) { return fabsf(x) < 0x1p-126f ? copysignf(0, x) : x; }
inline void add_to(float *at, float x) { *at = flushed(flushed(*at) + flushed(x)); }

inline float power_of_two(float x) { return exp2f(x); }
inline float cospif(float x) { return cos(M_PI * x); }
inline float inverse(float x) { return 1 / x; }
inline u32 __umulhi(u32 x, u32 y) { return (u32)((u64)x * y >> 32); }

// min and max of floating-point numbers ignore a NaN.
template <class A, class B, class T = std::common_type_t<A, B>>
inline T min(A a, B b) {
    if constexpr (std::is_floating_point_v<T>) return fmin((T)a, (T)b);
    else return (T)a < (T)b ? (T)a : (T)b;
}
template <class A, class B, class T = std::common_type_t<A, B>>
inline T max(A a, B b) {
    if constexpr (std::is_floating_point_v<T>) return fmax((T)a, (T)b);
    else return (T)a > (T)b ? (T)a : (T)b;
}
