// What the kernels ask of the hardware, and nothing else names it. Compiled for a
// GPU these are CUDA's own words and PTX; with EMULATED defined the same names
// come from ../emulation, which runs the kernels on the CPU in tests.
#pragma once

typedef unsigned char u8;
typedef unsigned short u16;
typedef unsigned int u32;
typedef unsigned long long u64;
typedef long long i64;

// TENSOR_CORES: the GPU has bfloat16 and TF32 products and asynchronous copies.
#if defined(EMULATED) || __CUDA_ARCH__ >= 800
#define TENSOR_CORES
#endif

#ifdef EMULATED
#include "emulation.h"
#else

// KERNEL(name, threads, Args) { … a.field … } defines a kernel for blocks of so
// many threads, which takes one struct.
#define KERNEL(name, threads, Args) \
    extern "C" __global__ void __launch_bounds__(threads) name(const __grid_constant__ Args a)
// RESIDENT_KERNEL also leaves registers for so many blocks on a multiprocessor.
#define RESIDENT_KERNEL(name, threads, blocks, Args) \
    extern "C" __global__ void __launch_bounds__(threads, blocks) name(const __grid_constant__ Args a)

// shared_memory is the block's dynamic shared memory, in pieces of 16 bytes, from a
// multiple of 1024 on.
extern __shared__ __align__(1024) uint4 shared_memory[];

// cp_async begins to copy the first bytes (0 to 16) of a piece of global memory to
// shared memory and fills the rest of the 16 with zeros. Both are aligned. The
// copies since the last cp_async_commit belong together; cp_async_wait<n> waits until
// no more than the n newest such groups are under way.
#ifdef TENSOR_CORES
__device__ inline void cp_async(void *shared, const void *global, int bytes) {
    asm volatile("cp.async.cg.shared.global [%0], [%1], 16, %2;" ::"r"((u32)__cvta_generic_to_shared(shared)), "l"(global), "r"(bytes) : "memory");
}
// cp_async_cached does the same with memory that the block will soon read again.
__device__ inline void cp_async_cached(void *shared, const void *global, int bytes) {
    asm volatile("cp.async.ca.shared.global [%0], [%1], 16, %2;" ::"r"((u32)__cvta_generic_to_shared(shared)), "l"(global), "r"(bytes) : "memory");
}
__device__ inline void cp_async_commit() { asm volatile("cp.async.commit_group;" ::: "memory"); }
template <int n>
__device__ inline void cp_async_wait() { asm volatile("cp.async.wait_group %0;" ::"n"(n) : "memory"); }
#else
// Earlier GPUs copy at once. They are given float32 only, so bytes is a multiple of 4.
__device__ inline void cp_async(void *shared, const void *global, int bytes) {
    const u32 *from = (const u32 *)global;
    *(uint4 *)shared = bytes == 16 ? *(const uint4 *)global : make_uint4(bytes > 0 ? from[0] : 0, bytes > 4 ? from[1] : 0, bytes > 8 ? from[2] : 0, 0);
}
__device__ inline void cp_async_cached(void *shared, const void *global, int bytes) { cp_async(shared, global, bytes); }
__device__ inline void cp_async_commit() {}
template <int n>
__device__ inline void cp_async_wait() {}
#endif

// ldmatrix reads four 8x8 matrices of 16-bit numbers, whose rows of 16 bytes
// lie where the lanes 0 to 31 point; register i of lane l gets numbers 2(l%4)
// and 2(l%4)+1 of row l/4 of matrix i. Of 32-bit numbers it is number l%4.
__device__ inline void ldmatrix(u32 r[4], const void *row) {
    asm volatile("ldmatrix.sync.aligned.m8n8.x4.shared.b16 {%0,%1,%2,%3}, [%4];"
                 : "=r"(r[0]), "=r"(r[1]), "=r"(r[2]), "=r"(r[3]) : "r"((u32)__cvta_generic_to_shared(row)) : "memory");
}
// ldmatrix_trans does the same with each matrix of 16-bit numbers transposed.
__device__ inline void ldmatrix_trans(u32 r[4], const void *row) {
    asm volatile("ldmatrix.sync.aligned.m8n8.x4.trans.shared.b16 {%0,%1,%2,%3}, [%4];"
                 : "=r"(r[0]), "=r"(r[1]), "=r"(r[2]), "=r"(r[3]) : "r"((u32)__cvta_generic_to_shared(row)) : "memory");
}

// mma_bf16 is c[16][8] += a[16][16]·b[8][16]ᵀ, mma_tf32 the same with 8
// numbers in place of 16; fragments as PTX's mma.m16n8k16 and m16n8k8 have them.
__device__ inline void mma_bf16(float c[4], const u32 a[4], u32 b0, u32 b1) {
    asm volatile("mma.sync.aligned.m16n8k16.row.col.f32.bf16.bf16.f32 {%0,%1,%2,%3}, {%4,%5,%6,%7}, {%8,%9}, {%0,%1,%2,%3};"
                 : "+f"(c[0]), "+f"(c[1]), "+f"(c[2]), "+f"(c[3]) : "r"(a[0]), "r"(a[1]), "r"(a[2]), "r"(a[3]), "r"(b0), "r"(b1));
}
__device__ inline void mma_tf32(float c[4], const u32 a[4], u32 b0, u32 b1) {
    asm volatile("mma.sync.aligned.m16n8k8.row.col.f32.tf32.tf32.f32 {%0,%1,%2,%3}, {%4,%5,%6,%7}, {%8,%9}, {%0,%1,%2,%3};"
                 : "+f"(c[0]), "+f"(c[1]), "+f"(c[2]), "+f"(c[3]) : "r"(a[0]), "r"(a[1]), "r"(a[2]), "r"(a[3]), "r"(b0), "r"(b1));
}

#ifdef __CUDA_ARCH_FEAT_SM90_ALL
#define WARPGROUPS
// wgmma_descriptor describes a matrix of bfloat16 in shared memory to the tensor cores of a
// warpgroup: rows of 128 bytes from a multiple of 1024 on, whose 16-byte pieces
// are swizzled by the row's number modulo 8. Of an address it takes the lowest 18 bits: the
// highest tell which block of a cluster is meant. wgmma_advance is the same from its column
// 16·step on.
__device__ inline u64 wgmma_descriptor(const void *shared) {
    const u64 swizzled = 1, eight_rows = 1024;
    return swizzled << 62 | eight_rows >> 4 << 32 | 1 << 16 | ((u32)__cvta_generic_to_shared(shared) & 0x3ffff) >> 4;
}
__device__ inline u64 wgmma_advance(u64 matrix, int step) { return matrix + 2 * step; }

// Between wgmma_fence and wgmma_wait the sums belong to the tensor cores, and so do the registers of an
// operand. wgmma_wait<n> waits until no more than the n newest commits are under way; the commit
// that adds to c must not be among those.
template <int size>
__device__ inline void wgmma_hold(float (&c)[size]) {
#pragma unroll
    for (int i = 0; i < size; i++) asm volatile("" : "+f"(c[i])::"memory");
}
template <int size>
__device__ inline void wgmma_fence(float (&c)[size]) {
    wgmma_hold(c);
    asm volatile("wgmma.fence.sync.aligned;" ::: "memory");
}
__device__ inline void wgmma_commit() { asm volatile("wgmma.commit_group.sync.aligned;" ::: "memory"); }
template <int n = 0, int size>
__device__ inline void wgmma_wait(float (&c)[size]) {
    asm volatile("wgmma.wait_group.sync.aligned %0;" ::"n"(n) : "memory");
    wgmma_hold(c);
}
// fence_async_proxy makes what this thread has copied to shared memory visible to wgmma.
__device__ inline void fence_async_proxy() { asm volatile("fence.proxy.async.shared::cta;" ::: "memory"); }

// The operands of so many sums, and their names in an instruction.
#define SUMS4(i) "+f"(c[i]), "+f"(c[i + 1]), "+f"(c[i + 2]), "+f"(c[i + 3])
#define SUMS16(i) SUMS4(i), SUMS4(i + 4), SUMS4(i + 8), SUMS4(i + 12)
#define SUMS32(i) SUMS16(i), SUMS16(i + 16)
#define NAMES16 "%0, %1, %2, %3, %4, %5, %6, %7, %8, %9, %10, %11, %12, %13, %14, %15"
#define NAMES32 NAMES16 ", %16, %17, %18, %19, %20, %21, %22, %23, %24, %25, %26, %27, %28, %29, %30, %31"
#define NAMES48 NAMES32 ", %32, %33, %34, %35, %36, %37, %38, %39, %40, %41, %42, %43, %44, %45, %46, %47"
#define NAMES64 NAMES48 ", %48, %49, %50, %51, %52, %53, %54, %55, %56, %57, %58, %59, %60, %61, %62, %63"
#define NAMES72 NAMES64 ", %64, %65, %66, %67, %68, %69, %70, %71"
#define WGMMA(n, operands) "{ .reg .pred p; setp.eq.b32 p, 0, 0;\nwgmma.mma_async.sync.aligned.m64n" #n "k16.f32.bf16.bf16 " operands "; }"

// wgmma begins c[64][128] += a[64][16]·b[128][16]ᵀ. Warp w has the rows from
// 16·w on, each lane as in mma_bf16.
__device__ inline void wgmma(float c[64], u64 a, u64 b) {
    asm volatile(WGMMA(128, "{" NAMES64 "}, %64, %65, p, 1, 1, 0, 0") : SUMS32(0), SUMS32(32) : "l"(a), "l"(b));
}

// These do the same for n columns, with a in registers as mma_bf16 takes it.
#define WGMMA_FROM_REGISTERS(n, names, others, ...)                                                                              \
    __device__ inline void wgmma(float (&c)[n / 2], const u32 (&a)[4], u64 b) {                                   \
        asm volatile(WGMMA(n, "{" names "}, " others ", p, 1, 1, 0") : __VA_ARGS__ : "r"(a[0]), "r"(a[1]), "r"(a[2]), "r"(a[3]), "l"(b)); \
    }
WGMMA_FROM_REGISTERS(32, NAMES16, "{%16, %17, %18, %19}, %20", SUMS16(0))
WGMMA_FROM_REGISTERS(40, NAMES16 ", %16, %17, %18, %19", "{%20, %21, %22, %23}, %24", SUMS16(0), SUMS4(16))
WGMMA_FROM_REGISTERS(48, NAMES16 ", %16, %17, %18, %19, %20, %21, %22, %23", "{%24, %25, %26, %27}, %28", SUMS16(0), SUMS4(16), SUMS4(20))
WGMMA_FROM_REGISTERS(64, NAMES32, "{%32, %33, %34, %35}, %36", SUMS32(0))
WGMMA_FROM_REGISTERS(72, NAMES32 ", %32, %33, %34, %35", "{%36, %37, %38, %39}, %40", SUMS32(0), SUMS4(32))
WGMMA_FROM_REGISTERS(80, NAMES32 ", %32, %33, %34, %35, %36, %37, %38, %39", "{%40, %41, %42, %43}, %44", SUMS32(0), SUMS4(32), SUMS4(36))
WGMMA_FROM_REGISTERS(96, NAMES48, "{%48, %49, %50, %51}, %52", SUMS32(0), SUMS16(32))
WGMMA_FROM_REGISTERS(128, NAMES64, "{%64, %65, %66, %67}, %68", SUMS32(0), SUMS32(32))
WGMMA_FROM_REGISTERS(136, NAMES64 ", %64, %65, %66, %67", "{%68, %69, %70, %71}, %72", SUMS32(0), SUMS32(32), SUMS4(64))
WGMMA_FROM_REGISTERS(144, NAMES72, "{%72, %73, %74, %75}, %76", SUMS32(0), SUMS32(32), SUMS4(64), SUMS4(68))
WGMMA_FROM_REGISTERS(160, NAMES72 ", %72, %73, %74, %75, %76, %77, %78, %79", "{%80, %81, %82, %83}, %84", SUMS32(0), SUMS32(32), SUMS16(64))
#endif

// prefetch begins to bring a line of global memory into the second cache.
__device__ inline void prefetch(const void *at) { asm volatile("prefetch.global.L2 [%0];" ::"l"(at)); }

// add_to adds to a number in global memory without waiting for it. No two threads of a launch may add to
// the same number, or the order of their additions would depend on time. Subnormal numbers count as 0.
__device__ inline void add_to(float *at, float x) { asm volatile("red.global.add.f32 [%0], %1;" ::"l"(at), "f"(x) : "memory"); }

// round_bf16 rounds two numbers to nearest even; the first is in the low half.
__device__ inline u32 round_bf16(float low, float high) {
#ifdef TENSOR_CORES
    u32 r;
    asm("cvt.rn.bf16x2.f32 %0, %1, %2;" : "=r"(r) : "f"(high), "f"(low));
    return r;
#else
    __trap(); // such a GPU is given float32 only
    return 0;
#endif
}
// round_tf32 rounds to the 10 bits of fraction that mma_tf32 reads.
__device__ inline u32 round_tf32(float x) {
    u32 r;
    asm("cvt.rna.tf32.f32 %0, %1;" : "=r"(r) : "f"(x));
    return r;
}

// power_of_two and inverse are 2^x and 1/x to the last two bits; they take one
// instruction, and 0 for numbers too small for a normal float32.
__device__ inline float power_of_two(float x) {
    float r;
    asm("ex2.approx.ftz.f32 %0, %1;" : "=f"(r) : "f"(x));
    return r;
}
__device__ inline float inverse(float x) {
    float r;
    asm("rcp.approx.ftz.f32 %0, %1;" : "=f"(r) : "f"(x));
    return r;
}

// shuffle_xor is the value of x in another lane of the warp: the one whose number
// differs from this one's by the bits of mask. All lanes take part.
template <class T>
__device__ inline T shuffle_xor(T x, int mask) { return __shfl_xor_sync(0xffffffff, x, mask); }

#endif
