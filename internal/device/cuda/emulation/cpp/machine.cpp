// Runs the blocks of a launch, each on one of the system's threads. Its threads
// are fibers. The 32 lanes of a warp go in turn from one meeting to the next, so
// a barrier costs each of them one switch; a warp goes on until it stands at a
// barrier of the block. Every second block runs its warps in reverse, so that a
// missing barrier shows whichever side of it comes first.
#pragma GCC optimize("O3") // most of the time goes into products
#include "machine.cuh"

#include <atomic>
#include <deque>
#include <link.h>
#include <mutex>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <thread>
#include <utility>
#include <vector>

__thread uint3 threadIdx, blockIdx, blockDim, gridDim;
__thread uint4 *shared_memory;

// emulation_switch saves the registers that a function must preserve on the stack,
// the stack in *from, and goes on where the stack to was left.
extern "C" void emulation_switch(void **from, void *to);
#if defined(__x86_64__)
enum { SAVED = 7, RESUME = 6 };
asm(R"(
.globl emulation_switch
.hidden emulation_switch
emulation_switch:
    push %rbp
    push %rbx
    push %r12
    push %r13
    push %r14
    push %r15
    mov %rsp, (%rdi)
    mov %rsi, %rsp
    pop %r15
    pop %r14
    pop %r13
    pop %r12
    pop %rbx
    pop %rbp
    ret
)");
#elif defined(__aarch64__)
enum { SAVED = 20, RESUME = 11 };
asm(R"(
.globl emulation_switch
.hidden emulation_switch
emulation_switch:
    sub sp, sp, #160
    stp x19, x20, [sp]
    stp x21, x22, [sp, #16]
    stp x23, x24, [sp, #32]
    stp x25, x26, [sp, #48]
    stp x27, x28, [sp, #64]
    stp x29, x30, [sp, #80]
    stp d8, d9, [sp, #96]
    stp d10, d11, [sp, #112]
    stp d12, d13, [sp, #128]
    stp d14, d15, [sp, #144]
    mov x9, sp
    str x9, [x0]
    mov sp, x1
    ldp x19, x20, [sp]
    ldp x21, x22, [sp, #16]
    ldp x23, x24, [sp, #32]
    ldp x25, x26, [sp, #48]
    ldp x27, x28, [sp, #64]
    ldp x29, x30, [sp, #80]
    ldp d8, d9, [sp, #96]
    ldp d10, d11, [sp, #112]
    ldp d12, d13, [sp, #128]
    ldp d14, d15, [sp, #144]
    add sp, sp, #160
    ret
)");
#else
#error "the emulation switches between fibers on x86-64 and arm64 only"
#endif

namespace emulation {

Kernel *Kernel::all;

namespace {

struct Copy { void *to; const void *from; int bytes, group; };

struct Warp {
    void *stacks[33]; // behind the lanes' that of the loop over warps
    Meeting meetings[32];
    void *brought[32];
    std::deque<Copy> copies[32];
    int groups[32];
    bool unseen[32]; // copies that have come and that fence_async_proxy has not shown to wgmma
    std::vector<Wgmma> products[32];          // since the last commit
    std::deque<std::vector<Wgmma>> commits[32]; // under way
};

// A multiprocessor's memory is used again by launch after launch. The stacks'
// distance keeps them from sharing few sets of the caches.
enum { THREADS = 1024, STACK = (32 << 10) + 192, SHARED = 228 << 10 };
struct Multiprocessor {
    Warp warps[THREADS / 32];
    char *stacks = memory(THREADS * STACK), *shared = memory(SHARED + 4096);
    Multiprocessor() { mprotect(shared + SHARED, 4096, PROT_NONE); }
    static char *memory(size_t n) { return (char *)mmap(nullptr, n, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0); }
};

// What the fibers of this thread share.
__thread const Kernel *kernel;
__thread const void *arguments;
__thread Warp *warp;
__thread u32 first; // thread of the warp
__thread int lane;
__thread char *shared_end, *statics, *statics_end;

[[noreturn]] void fail(const char *format, ...) {
    char text[256];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    fprintf(stderr, "emulation: kernel %s, block (%u,%u,%u), thread %u: %s\n", kernel->name, blockIdx.x, blockIdx.y, blockIdx.z, threadIdx.x, text);
    abort();
}

bool in_shared(const void *at) {
    const char *p = (const char *)at;
    return (p >= (char *)shared_memory && p < shared_end) || (p >= statics && p < statics_end);
}

// fault explains an address that nobody may touch, if a kernel did it.
struct sigaction others;
void fault(int signal, siginfo_t *info, void *context) {
    if (warp) fail("it touched address %p, which is outside all allocations", info->si_addr);
    others.sa_sigaction(signal, info, context);
}

// The compiler has this called for an address that is not aligned for its type, which a GPU
// does not take.
extern "C" [[noreturn]] void __ubsan_handle_type_mismatch_v1_abort(void *, void *at) {
    fail("it touched address %p, which is not aligned for what it reads or writes there", at);
}

void ended(void **) {}

void fiber() {
    threadIdx.x = first + lane;
    kernel->run(arguments);
    for (;;) meet(ended, nullptr);
}

// step lets every lane go to its next meeting and holds it, unless the warp must
// wait for others there.
bool step() {
    lane = 0;
    emulation_switch(&warp->stacks[32], warp->stacks[0]);
    Meeting m = warp->meetings[0];
    for (int l = 1; l < 32; l++)
        if (warp->meetings[l] != m) {
            threadIdx.x = first + l;
            fail("it is not at the barrier or warp operation where thread %u is", first);
        }
    if (m == block_barrier || m == ended) return false;
    m(warp->brought);
    return true;
}

void run(Multiprocessor &p, const Kernel &k, uint3 grid, int threads, int shared, const void *args, u64 block) {
    // Variables of __shared__ lie in this thread's static storage, as do those
    // that are set after it has been filled with NaN.
    static const auto find = [](dl_phdr_info *info, size_t, void *range) {
        for (int i = 0; i < info->dlpi_phnum; i++)
            if (char *at = (char *)info->dlpi_tls_data; at && info->dlpi_phdr[i].p_type == PT_TLS && (char *)&lane >= at && (char *)&lane < at + info->dlpi_phdr[i].p_memsz)
                ((char **)range)[0] = at, ((char **)range)[1] = at + info->dlpi_phdr[i].p_memsz;
        return 0;
    };
    char *range[2] = {statics, statics_end};
    if (!range[0]) dl_iterate_phdr(find, range);
    memset(range[0], 0xff, range[1] - range[0]);
    statics = range[0], statics_end = range[1];
    kernel = &k, arguments = args;
    gridDim = grid, blockDim = {(u32)threads, 1, 1}, threadIdx = {0, 0, 0};
    blockIdx = {(u32)(block % grid.x), (u32)(block / grid.x % grid.y), (u32)(block / grid.x / grid.y)};
    shared_end = p.shared + SHARED; // a page behind it that nobody may touch
    shared_memory = (uint4 *)(shared_end - (shared + 1023) / 1024 * 1024);
    memset(shared_memory, 0xff, shared_end - (char *)shared_memory);

    const int warps = threads / 32;
    for (int t = 0; t < threads; t++) {
        Warp &w = p.warps[t / 32];
        void **top = (void **)(p.stacks + (size_t)(t + 1) * STACK) - SAVED - 1;
        top[RESUME] = (void *)fiber;
        w.stacks[t % 32] = top;
        w.copies[t % 32].clear();
        w.products[t % 32].clear();
        w.commits[t % 32].clear();
        w.groups[t % 32] = w.unseen[t % 32] = 0;
    }
    for (int done = 0; !done;) {
        int waiting = 0;
        for (int i = 0; i < warps; i++) {
            int w = block % 2 ? warps - 1 - i : i;
            warp = &p.warps[w], first = 32 * w;
            while (step()) {}
            if (warp->meetings[0] == ended) done++;
            else waiting = first;
        }
        threadIdx.x = waiting;
        if (done && done < warps) fail("it waits at a barrier of the block that not all threads reach");
    }
}

} // namespace

void meet(Meeting m, void *mine) {
    int l = lane;
    warp->meetings[l] = m;
    warp->brought[l] = mine;
    lane = l + 1;
    emulation_switch(&warp->stacks[l], warp->stacks[l + 1]);
    threadIdx.x = first + lane;
}

void launch(const Kernel &k, uint3 grid, int threads, int shared, const void *args) {
    static std::mutex one;
    static std::vector<Multiprocessor> processors(std::max(1u, std::thread::hardware_concurrency()));
    std::lock_guard<std::mutex> hold(one);
    static const int handled = [] {
        struct sigaction ours = {};
        ours.sa_sigaction = fault, ours.sa_flags = SA_SIGINFO | SA_ONSTACK;
        return sigaction(SIGSEGV, &ours, &others);
    }();
    (void)handled;
    const u64 blocks = (u64)grid.x * grid.y * grid.z;
    std::atomic<u64> next{0};
    // Signals are for the program's own threads, but for those of a kernel's fault.
    sigset_t all, before;
    sigfillset(&all);
    sigdelset(&all, SIGSEGV);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    std::vector<std::thread> running;
    for (u64 i = 0; i < processors.size() && i < blocks; i++)
        running.emplace_back([&, i] {
            for (u64 b; (b = next++) < blocks;) run(processors[i], k, grid, threads, shared, args, b);
        });
    pthread_sigmask(SIG_SETMASK, &before, nullptr);
    for (std::thread &t : running) t.join();
}

void copy_wait(int newest) {
    std::deque<Copy> &copies = warp->copies[lane];
    for (; !copies.empty() && copies.front().group < warp->groups[lane] - newest; copies.pop_front()) {
        const Copy &c = copies.front();
        memset(c.to, 0, 16);
        memcpy(c.to, c.from, c.bytes);
        warp->unseen[lane] = true;
    }
}

void block_barrier(void **) {}

static const void *checked(const Load *l) {
    if ((size_t)l->row % 16 || !in_shared(l->row)) fail("a matrix's row at %p is not in shared memory, at a multiple of 16", l->row);
    return l->row;
}

void fragments(void **lanes) {
    for (int l = 0; l < 32; l++)
        for (int i = 0; i < 4; i++) ((Load *)lanes[l])->r[i] = ((const u32 *)checked((Load *)lanes[8 * i + l / 4]))[l % 4];
}

void transposed(void **lanes) {
    for (int l = 0; l < 32; l++)
        for (int i = 0; i < 4; i++) {
            void **row = lanes + 8 * i + 2 * (l % 4);
            ((Load *)lanes[l])->r[i] = ((const u16 *)checked((Load *)row[0]))[l / 4] | (u32)((const u16 *)checked((Load *)row[1]))[l / 4] << 16;
        }
}

// truncated is x + y as the tensor cores round it, towards 0.
static inline float truncated(float x, float y) {
    double sum = (double)x + y;
    float r = sum;
    return fabs(r) > fabs(sum) && !isinf(r) ? __uint_as_float(__float_as_uint(r) - 1) : r;
}

// product adds a[16][K]·b[K][8] to what the lanes hold of c: lane l numbers 2(l%4)
// and 2(l%4)+1 of the rows l/4 and l/4+8.
template <int K>
static void product(void **lanes, const float (&a)[16][K], const float (&b)[K][8]) {
    typedef float Half __attribute__((vector_size(16))); // of a row, as every processor has them
    for (int m = 0; m < 16; m++) {
        Half sum[2] = {};
        for (int k = 0; k < K; k++) sum[0] += a[m][k] * *(const Half *)b[k], sum[1] += a[m][k] * *(const Half *)(b[k] + 4);
        for (int n = 0; n < 8; n++) {
            float &c = ((Product *)lanes[m % 8 * 4 + n / 2])->c[m / 8 * 2 + n % 2];
            c = truncated(c, sum[n / 4][n % 4]);
        }
    }
}

// left_fragment sets the numbers of a that lane l holds.
static void left_fragment(float (&a)[16][16], int l, const u32 r[4]) {
    for (int i = 0; i < 4; i++)
        for (int j = 0; j < 2; j++) a[l / 4 + 8 * (i % 2)][8 * (i / 2) + 2 * (l % 4) + j] = __uint_as_float(j ? r[i] & 0xffff0000 : r[i] << 16);
}

void product_bf16(void **lanes) {
    alignas(16) float a[16][16], b[16][8];
    for (int l = 0; l < 32; l++) {
        const Product *p = (Product *)lanes[l];
        left_fragment(a, l, p->a);
        for (int i = 0; i < 2; i++)
            for (int j = 0; j < 2; j++) b[8 * i + 2 * (l % 4) + j][l / 4] = __uint_as_float(j ? p->b[i] & 0xffff0000 : p->b[i] << 16);
    }
    product<16>(lanes, a, b);
}

void product_tf32(void **lanes) {
    alignas(16) float a[16][8], b[8][8];
    for (int l = 0; l < 32; l++) {
        const Product *p = (Product *)lanes[l];
        for (int i = 0; i < 4; i++) a[l / 4 + 8 * (i % 2)][4 * (i / 2) + l % 4] = __uint_as_float(p->a[i] & 0xffffe000);
        for (int i = 0; i < 2; i++) b[4 * i + l % 4][l / 4] = __uint_as_float(p->b[i] & 0xffffe000);
    }
    product<8>(lanes, a, b);
}

// row reads 16 numbers of a row of 128 bytes.
static void row(float to[16], u64 matrix, int row) {
    if (matrix % 1024 > 96) fail("a matrix of wgmma at %p does not begin at a multiple of 1024", (void *)matrix);
    for (int half = 0; half < 2; half++) {
        u64 at = matrix + 128 * row + 16 * half;
        at ^= (at >> 7 & 7) << 4;
        if (!in_shared((void *)at)) fail("a matrix of wgmma at %p is not in shared memory", (void *)matrix);
        for (int k = 0; k < 8; k++) to[8 * half + k] = __uint_as_float((u32)((const u16 *)at)[k] << 16);
    }
}

// product_wgmma does the part of one of a warpgroup's four warps.
void product_wgmma(void **lanes) {
    const Wgmma *p = (Wgmma *)lanes[0];
    for (u32 t = 0; t < blockDim.x; t++)
        if (warp[(int)(t / 32) - (int)(first / 32)].unseen[t % 32]) fail("wgmma reads what thread %u has copied and not fenced", t);
    alignas(16) float a[16][16], b[16][8], column[16];
    if (p->registers)
        for (int l = 0; l < 32; l++) left_fragment(a, l, ((Wgmma *)lanes[l])->registers);
    else
        for (int m = 0; m < 16; m++) row(a[m], p->a, first / 32 % 4 * 16 + m);
    for (int from = 0; from < p->columns; from += 8) {
        for (int n = 0; n < 8; n++) {
            row(column, p->b, from + n);
            for (int k = 0; k < 16; k++) b[k][n] = column[k];
        }
        Product parts[32];
        void *each[32];
        for (int l = 0; l < 32; l++) parts[l].c = ((Wgmma *)lanes[l])->c + from / 2, each[l] = parts + l;
        product<16>(each, a, b);
    }
}

void begin_product(Wgmma p) { warp->products[lane].push_back(p); }

void product_wait(int newest) {
    for (auto &commits = warp->commits[lane]; (int)commits.size() > newest; commits.pop_front())
        for (Wgmma &p : commits.front()) meet(product_wgmma, &p);
}

} // namespace emulation

// cp_async leaves NaN until cp_async_wait, for the hardware may be late as well.
void cp_async(void *shared, const void *global, int bytes) {
    using namespace emulation;
    if ((size_t)shared % 16 || (size_t)global % 16) fail("cp_async from %p to %p: not both are multiples of 16", global, shared);
    if (!in_shared(shared)) fail("cp_async to %p, which is not in shared memory", shared);
    if (bytes < 0 || bytes > 16) fail("cp_async of %d bytes", bytes);
    if (bytes && !allocated(global, bytes)) fail("cp_async of %d bytes from %p, which is outside all allocations", bytes, global);
    memset(shared, 0xff, 16);
    warp->copies[lane].push_back({shared, global, bytes, warp->groups[lane]});
}
void cp_async_commit() { emulation::warp->groups[emulation::lane]++; }

void fence_async_proxy() { emulation::warp->unseen[emulation::lane] = false; }
void wgmma_commit() {
    using namespace emulation;
    warp->commits[lane].push_back(std::exchange(warp->products[lane], {}));
}
