// The part of NVIDIA's driver that the CUDA device calls, with GPUs that are this
// machine's processors. Work that is put into a stream is done when somebody waits
// for it, so that what is read or written too early shows.
#include "machine.cuh"

#include <chrono>
#include <fcntl.h>
#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <stdio.h>
#include <stdlib.h>
#include <string>
#include <sys/mman.h>
#include <unistd.h>
#include <vector>

#define API extern "C" __attribute__((visibility("default"))) int

enum {
    OK = 0, INVALID_VALUE = 1, OUT_OF_MEMORY = 2, NO_DEVICE = 100, INVALID_DEVICE = 101, INVALID_IMAGE = 200, INVALID_CONTEXT = 201, INVALID_HANDLE = 400,
    ILLEGAL_STATE = 401, NOT_FOUND = 500, NOT_READY = 600, OUT_OF_RESOURCES = 701, CONTEXT_ACTIVE = 708, LAUNCH_FAILED = 719, CAPTURE_UNSUPPORTED = 900, CAPTURE_INVALIDATED = 901, CAPTURE_WRONG_THREAD = 908,
};
static const std::map<int, std::pair<const char *, const char *>> errors = {
    {OK, {"CUDA_SUCCESS", "no error"}},
    {INVALID_VALUE, {"CUDA_ERROR_INVALID_VALUE", "invalid argument"}},
    {OUT_OF_MEMORY, {"CUDA_ERROR_OUT_OF_MEMORY", "out of memory"}},
    {NO_DEVICE, {"CUDA_ERROR_NO_DEVICE", "no CUDA-capable device is detected"}},
    {INVALID_DEVICE, {"CUDA_ERROR_INVALID_DEVICE", "invalid device ordinal"}},
    {INVALID_IMAGE, {"CUDA_ERROR_INVALID_IMAGE", "device kernel image is invalid"}},
    {INVALID_CONTEXT, {"CUDA_ERROR_INVALID_CONTEXT", "invalid device context"}},
    {INVALID_HANDLE, {"CUDA_ERROR_INVALID_HANDLE", "invalid resource handle"}},
    {ILLEGAL_STATE, {"CUDA_ERROR_ILLEGAL_STATE", "the operation cannot be performed in the present state"}},
    {NOT_FOUND, {"CUDA_ERROR_NOT_FOUND", "named symbol not found"}},
    {NOT_READY, {"CUDA_ERROR_NOT_READY", "device not ready"}},
    {OUT_OF_RESOURCES, {"CUDA_ERROR_LAUNCH_OUT_OF_RESOURCES", "too many resources requested for launch"}},
    {LAUNCH_FAILED, {"CUDA_ERROR_LAUNCH_FAILED", "unspecified launch failure"}},
    {CAPTURE_UNSUPPORTED, {"CUDA_ERROR_STREAM_CAPTURE_UNSUPPORTED", "operation not permitted when stream is capturing"}},
    {CAPTURE_INVALIDATED, {"CUDA_ERROR_STREAM_CAPTURE_INVALIDATED", "operation failed due to a previous error during capture"}},
    {CAPTURE_WRONG_THREAD, {"CUDA_ERROR_STREAM_CAPTURE_WRONG_THREAD", "attempt to terminate a thread-local capture sequence from another thread"}},
};

// setting reads what a test asks of the GPU.
static i64 setting(const char *name, i64 otherwise) {
    const char *value = getenv((std::string("DPLODA_EMULATION_") + name).c_str());
    return value && *value ? atoll(value) : otherwise;
}
static int capability() { return setting("CAPABILITY", 90); }
static i64 memory() { return setting("MEMORY", 4ll << 30); }

typedef std::vector<std::function<int()>> Graph;
struct Stream { int context; Graph work, captured; bool capturing = false, interrupted = false; };
struct Event { bool recorded = false, happened = false; std::chrono::steady_clock::time_point at; };

struct Allocation { char *base; size_t mapped, bytes; bool host; };
static std::mutex guard; // of allocations and used
static std::map<const char *, Allocation> allocations;
static i64 used;
static std::set<Stream *> streams;
static int lost; // until the process ends, as NVIDIA says of every error within a kernel
static bool opened;
static i64 launches;
static __thread int current, captures; // of this thread; a context is its GPU's ordinal plus 1
static std::recursive_mutex order;    // of the streams' work: memory may be freed on another thread
typedef std::lock_guard<std::recursive_mutex> Ordered;

bool emulation::allocated(const void *at, size_t bytes) {
    std::lock_guard<std::mutex> hold(guard);
    auto a = allocations.upper_bound((const char *)at);
    return a != allocations.begin() && (--a, (const char *)at + bytes <= a->first + a->second.bytes);
}

// interrupted tells whether anybody captures a stream. Calls that may wait for the whole GPU
// ask this: they fail then, and so does the capture.
static bool interrupted() {
    Ordered hold(order);
    bool any = false;
    for (Stream *s : streams) any |= s->interrupted = s->capturing;
    return any;
}

// Nobody may touch the page before an allocation and the one behind it; what
// remains between it and them is filled with NaN as it is, and checked in the end.
static int allocate(void **at, size_t bytes, bool host) {
    if (!current) return INVALID_CONTEXT;
    if (lost || interrupted()) return lost ? lost : CAPTURE_UNSUPPORTED;
    if (!bytes) return INVALID_VALUE;
    std::lock_guard<std::mutex> hold(guard);
    if (!host && used + (i64)bytes > memory()) return OUT_OF_MEMORY;
    size_t aligned = (bytes + 255) / 256 * 256, mapped = (aligned + 4095) / 4096 * 4096 + 8192;
    char *base = (char *)mmap(nullptr, mapped, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (base == MAP_FAILED) return OUT_OF_MEMORY;
    memset(base + 4096, 0xff, mapped - 8192);
    mprotect(base, 4096, PROT_NONE);
    mprotect(base + mapped - 4096, 4096, PROT_NONE);
    *at = base + mapped - 4096 - aligned;
    allocations[(char *)*at] = {base, mapped, bytes, host};
    if (!host) used += bytes;
    return OK;
}

static int wait(Stream *s) {
    Ordered hold(order);
    if (s->capturing) return CAPTURE_UNSUPPORTED;
    Graph work;
    work.swap(s->work);
    for (auto &f : work)
        if (!lost) lost = f();
    return lost;
}

static int release(void *at, bool host) {
    if (!current) return INVALID_CONTEXT;
    Ordered wait_for(order);
    if (interrupted()) return CAPTURE_UNSUPPORTED;
    for (Stream *s : streams) wait(s); // as the driver does
    std::lock_guard<std::mutex> hold(guard);
    auto found = allocations.find((char *)at);
    if (found == allocations.end() || found->second.host != host) return INVALID_VALUE;
    Allocation a = found->second;
    for (const char *p = a.base + 4096; p < a.base + a.mapped - 4096; p++)
        if ((p < at || p >= (char *)at + a.bytes) && *p != (char)0xff) {
            fprintf(stderr, "emulation: something wrote to byte %td of an allocation of %zu bytes\n", p - (char *)at, a.bytes);
            abort();
        }
    allocations.erase(found);
    munmap(a.base, a.mapped);
    if (!host) used -= a.bytes;
    return OK;
}

static int put(Stream *s, std::function<int()> f) {
    Ordered hold(order);
    if (!current || lost) return lost ? lost : INVALID_CONTEXT;
    if (s->context != current) return INVALID_HANDLE;
    (s->capturing ? s->captured : s->work).push_back(f);
    return OK;
}

API cuInit(unsigned) { return setting("GPUS", 1) ? OK : NO_DEVICE; }
API cuDriverGetVersion(int *version) { return *version = setting("VERSION", 12080), OK; }
API cuDeviceGetCount(int *count) { return *count = setting("GPUS", 1), OK; }
API cuDeviceGet(int *device, int ordinal) { return *device = ordinal, ordinal < 0 || ordinal >= setting("GPUS", 1) ? INVALID_DEVICE : OK; }
API cuDeviceGetName(char *name, int size, int) { return snprintf(name, size, "Emulated GPU"), OK; }
API cuDeviceGetUuid_v2(char *uuid, int device) {
    for (int i = 0; i < 16; i++) uuid[i] = 16 * device + i;
    return OK;
}
API cuDeviceTotalMem_v2(size_t *bytes, int) { return *bytes = memory(), OK; }
API cuDeviceGetAttribute(int *value, int attribute, int) {
    const std::map<int, int> h100 = {{13, 1785000}, {16, 114}, {20, getenv("DPLODA_EMULATION_EXCLUSIVE") ? 3 : 0}, {36, 1593000}, {37, 5120}, {75, capability() / 10}, {76, capability() % 10}};
    auto a = h100.find(attribute);
    return a == h100.end() ? INVALID_VALUE : (*value = a->second, OK);
}
API cuGetErrorName(int error, const char **name) {
    auto e = errors.find(error);
    return e == errors.end() ? INVALID_VALUE : (*name = e->second.first, OK);
}
API cuGetErrorString(int error, const char **text) {
    auto e = errors.find(error);
    return e == errors.end() ? INVALID_VALUE : (*text = e->second.second, OK);
}

// The flags are for a context that is not open yet, as with drivers before CUDA 11.
API cuDevicePrimaryCtxSetFlags_v2(int, unsigned) { return opened ? CONTEXT_ACTIVE : OK; }
API cuDevicePrimaryCtxRetain(i64 *context, int device) {
    if (const char *path = getenv("DPLODA_EMULATION_EXCLUSIVE")) { // a process holds a GPU by locking a byte of this file
        static const int file = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
        struct flock byte = {.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = device, .l_len = 1, .l_pid = 0};
        if (fcntl(file, F_SETLK, &byte)) return INVALID_DEVICE;
    }
    return opened = true, *context = device + 1, lost;
}
API cuCtxSetCurrent(i64 context) { return current = context, OK; }
API cuMemGetInfo_v2(size_t *free, size_t *total) { return *total = memory(), *free = *total - used, current ? lost : INVALID_CONTEXT; }

// The kernels are those of this library, whatever the image holds.
API cuModuleLoadData(void **module, const void *image) {
    if (!current || lost) return lost ? lost : INVALID_CONTEXT;
    if (interrupted()) return CAPTURE_UNSUPPORTED;
    if (memcmp(image, "\177ELF", 4) && !strstr((const char *)image, ".version")) return INVALID_IMAGE;
    return *module = new char, OK;
}
API cuModuleUnload(void *module) { return delete (char *)module, OK; }
// Drivers before CUDA 12.4 load the kernel here, others at cuFuncLoad or its first launch. That
// can wait for the whole GPU, too.
API cuModuleGetFunction(const emulation::Kernel **function, void *, const char *name) {
    if (!current || interrupted()) return current ? CAPTURE_UNSUPPORTED : INVALID_CONTEXT;
    for (*function = emulation::Kernel::all; *function; *function = (*function)->next)
        if (!strcmp((*function)->name, name)) return OK;
    return NOT_FOUND;
}
API cuFuncLoad(emulation::Kernel *k) { return interrupted() ? CAPTURE_UNSUPPORTED : (k->loaded = true, OK); }
// It allows what a block may have on every GPU that a kernel is for: the least is that of capability
// 8.6 or, without tensor cores, of 7.5. Convolutions and attention are planned for the GPU at hand.
API cuFuncSetAttribute(emulation::Kernel *k, int attribute, int value) {
    const bool planned = !strncmp(k->name, "convolution_", 12) || !strncmp(k->name, "attention_", 10);
    const int most = capability() < 80 ? 64 : planned && capability() == 90 ? 227 : planned && capability() == 80 ? 163 : 99;
    if (attribute != 8 || value > most << 10) return INVALID_VALUE;
    return k->shared = std::max(k->shared, value), OK; // all GPUs share the kernel
}
API cuFuncGetParamInfo(const emulation::Kernel *k, size_t index, size_t *offset, size_t *size) { return *offset = 0, *size = k->args, index ? INVALID_VALUE : OK; }

API cuMemAlloc_v2(void **at, size_t bytes) { return allocate(at, bytes, false); }
API cuMemFree_v2(void *at) { return release(at, false); }
API cuMemHostAlloc(void **at, size_t bytes, unsigned) { return allocate(at, bytes, true); }
API cuMemFreeHost(void *at) { return release(at, true); }

API cuStreamCreate(Stream **s, unsigned) {
    Ordered hold(order);
    if (interrupted()) return CAPTURE_UNSUPPORTED;
    return current ? (streams.insert(*s = new Stream{current}), lost) : INVALID_CONTEXT;
}
API cuStreamDestroy_v2(Stream *s) {
    Ordered hold(order);
    wait(s);
    streams.erase(s);
    return delete s, OK;
}
API cuStreamSynchronize(Stream *s) { return current ? wait(s) : INVALID_CONTEXT; }

static int copy(void *to, const void *from, size_t bytes, Stream *s) {
    if (!emulation::allocated(to, bytes) || !emulation::allocated(from, bytes)) return INVALID_VALUE;
    return put(s, [=] { return memcpy(to, from, bytes), OK; });
}
API cuMemcpyHtoDAsync_v2(void *to, const void *from, size_t bytes, Stream *s) { return copy(to, from, bytes, s); }
API cuMemcpyDtoHAsync_v2(void *to, const void *from, size_t bytes, Stream *s) { return copy(to, from, bytes, s); }
API cuMemsetD8Async(void *at, unsigned char value, size_t bytes, Stream *s) {
    if (!emulation::allocated(at, bytes)) return INVALID_VALUE;
    return put(s, [=] { return memset(at, value, bytes), OK; });
}

API cuLaunchKernel(const emulation::Kernel *k, unsigned x, unsigned y, unsigned z, unsigned threads, unsigned, unsigned, unsigned shared, Stream *s, void **params, void **) {
    if (!x || !y || !z || y > 65535 || z > 65535 || !threads || threads % 32 || (int)shared > k->shared) return INVALID_VALUE;
    if ((int)threads > k->threads) return OUT_OF_RESOURCES;
    if (s->capturing && !k->loaded) return CAPTURE_UNSUPPORTED;
    std::vector<char> args((char *)params[0], (char *)params[0] + k->args);
    return put(s, [=] {
        if (launches++ >= setting("LAUNCHES", 1ll << 62)) return (int)LAUNCH_FAILED;
        const char *faulty = getenv("DPLODA_EMULATION_FAULTY"); // a part of some kernels' names
        if (faulty && *faulty && strstr(k->name, faulty)) return (int)LAUNCH_FAILED;
        const char *broken = getenv("DPLODA_EMULATION_BROKEN"); // GPU 1 fails once this file exists
        if (broken && s->context == 2 && !access(broken, F_OK)) return (int)LAUNCH_FAILED;
        emulation::launch(*k, {x, y, z}, threads, shared, args.data());
        return (int)OK;
    });
}

API cuStreamBeginCapture_v2(Stream *s, int) {
    Ordered hold(order);
    if (!current || s->capturing) return current ? ILLEGAL_STATE : INVALID_CONTEXT;
    return captures++, s->capturing = true, lost;
}
API cuStreamEndCapture(Stream *s, Graph **graph) {
    Ordered hold(order);
    if (!captures) return CAPTURE_WRONG_THREAD;
    captures--, s->capturing = false;
    if (s->interrupted) return s->interrupted = false, s->captured.clear(), CAPTURE_INVALIDATED;
    *graph = new Graph;
    return (*graph)->swap(s->captured), lost;
}
API cuGraphInstantiateWithFlags(Graph **ready, const Graph *graph, u64) { return *ready = new Graph(*graph), lost; }
API cuGraphDestroy(Graph *g) { return delete g, OK; }
API cuGraphExecDestroy(Graph *g) { return delete g, OK; }
API cuGraphLaunch(const Graph *g, Stream *s) {
    for (auto &f : *g)
        if (int e = put(s, f)) return e;
    return OK;
}

API cuEventCreate(Event **e, unsigned) { return current ? (*e = new Event, lost) : INVALID_CONTEXT; }
API cuEventDestroy_v2(Event *e) { return delete e, OK; }
// An event in a graph only orders work: it has no time.
API cuEventRecord(Event *e, Stream *s) {
    if (s->capturing) return lost;
    e->recorded = true, e->happened = false;
    return put(s, [=] { return e->happened = true, e->at = std::chrono::steady_clock::now(), OK; });
}
API cuEventRecordWithFlags(Event *e, Stream *s, unsigned flags) {
    if (flags != 1 || !s->capturing) return INVALID_VALUE;
    return put(s, [=] { return e->recorded = e->happened = true, e->at = std::chrono::steady_clock::now(), OK; });
}
API cuEventElapsedTime(float *milliseconds, const Event *from, const Event *to) {
    if (!from->recorded || !to->recorded) return INVALID_HANDLE;
    if (!from->happened || !to->happened) return NOT_READY;
    return *milliseconds = std::chrono::duration<float, std::milli>(to->at - from->at).count(), OK;
}
