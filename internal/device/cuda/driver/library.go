//go:build cuda && linux

package driver

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"reflect"
	"runtime"
	"unsafe"

	"github.com/ebitengine/purego"
	"golang.org/x/sys/unix"
)

// places are the paths at which the driver's library is tried: where the linker looks, and where WSL, containers and
// NixOS have it.
var places = []string{"libcuda.so.1", "/usr/lib/wsl/lib/libcuda.so.1", "/usr/local/nvidia/lib64/libcuda.so.1", "/run/opengl-driver/lib/libcuda.so.1"}

// Open loads the driver's library and starts it. Without a path it looks in the
// usual places.
func Open(path string) (*Table, error) {
	runtime.LockOSThread() // dlerror is thread-local
	defer runtime.UnlockOSThread()
	library, path, err := find(path)
	if err != nil {
		return nil, err
	}
	var cu functions
	version, err := cu.load(library)
	if err != nil {
		return nil, fmt.Errorf("the NVIDIA driver %s cannot be used: %w", path, err)
	}
	if err := cu.check("cuInit", cu.Init(0)); err != nil {
		if e := new(Error); errors.As(err, &e) && e.Code == noDevice {
			return nil, fmt.Errorf("the NVIDIA driver finds no GPU on this machine (CUDA_VISIBLE_DEVICES is %q)", os.Getenv(visibleVariable))
		}
		return nil, fmt.Errorf("the NVIDIA driver does not start: %w", err)
	}
	t := cu.table()
	t.Path, t.Version = path, version
	return t, nil
}

func find(path string) (library uintptr, found string, err error) {
	if path != "" {
		library, err = purego.Dlopen(path, purego.RTLD_NOW)
		return library, path, err
	}
	var first error
	for _, path := range places {
		if library, err = purego.Dlopen(path, purego.RTLD_NOW); err == nil {
			return library, path, nil
		}
		first = cmp.Or(first, err)
	}
	return 0, "", fmt.Errorf("this machine has no NVIDIA driver: %w", first)
}

// visibleVariable is CUDA's choice of the GPUs that a process sees, by which dploda numbers them.
const visibleVariable = "CUDA_VISIBLE_DEVICES"

const noDevice = 100 // CUDA_ERROR_NO_DEVICE

// result is a CUresult.
type result int32

// functions holds the functions of libcuda, without the prefix "cu", with the signatures that they have in cuda.h.
type functions struct {
	GetErrorName   func(code result, name **byte) result
	GetErrorString func(code result, text **byte) result

	Init                        func(flags uint32) result
	DeviceGetCount              func(count *int32) result
	DeviceGet                   func(device *int32, ordinal int32) result
	DeviceGetName               func(name *byte, size, device int32) result
	DeviceGetUuid_v2            func(uuid *byte, device int32) result
	DeviceTotalMem_v2           func(bytes *int64, device int32) result
	DeviceGetAttribute          func(value *int32, attribute, device int32) result
	DevicePrimaryCtxSetFlags_v2 func(device int32, flags uint32) result
	DevicePrimaryCtxRetain      func(context *Context, device int32) result
	CtxSetCurrent               func(Context) result
	MemGetInfo_v2               func(free, total *int64) result

	ModuleLoadData    func(module *Module, image *byte) result
	ModuleUnload      func(Module) result
	ModuleGetFunction func(function *uintptr, module Module, name string) result
	FuncSetAttribute  func(function uintptr, attribute, value int32) result
	FuncLoad          func(function uintptr) result                                     // nil before CUDA 12.4
	FuncGetParamInfo  func(function uintptr, index uint64, offset, size *uint64) result // likewise

	MemAlloc_v2  func(at *Address, bytes int64) result
	MemFree_v2   func(Address) result
	MemHostAlloc func(at *unsafe.Pointer, bytes int64, flags uint32) result
	MemFreeHost  func(*byte) result

	StreamCreate       func(stream *Stream, flags uint32) result
	StreamDestroy_v2   func(Stream) result
	StreamSynchronize  func(Stream) result
	MemcpyHtoDAsync_v2 func(to, from Address, bytes int64, stream Stream) result
	MemcpyDtoHAsync_v2 func(to, from Address, bytes int64, stream Stream) result
	MemsetD8Async      func(at Address, value uint8, bytes int64, stream Stream) result
	LaunchKernel       func(function uintptr, gridX, gridY, gridZ, blockX, blockY, blockZ, shared uint32, stream Stream, args, extra *unsafe.Pointer) result

	StreamBeginCapture_v2     func(stream Stream, mode int32) result
	StreamEndCapture          func(stream Stream, recorded *uintptr) result
	GraphInstantiateWithFlags func(graph *Graph, recorded uintptr, flags uint64) result
	GraphDestroy              func(recorded uintptr) result
	GraphLaunch               func(Graph, Stream) result
	GraphExecDestroy          func(Graph) result

	EventCreate          func(event *Event, flags uint32) result
	EventDestroy_v2      func(Event) result
	EventRecord          func(Event, Stream) result
	EventRecordWithFlags func(event Event, stream Stream, flags uint32) result
	EventElapsedTime     func(milliseconds *float32, from, to Event) result
}

// load finds the functions, and returns the version of CUDA that they are of.
func (cu *functions) load(library uintptr) (version int, err error) {
	var get func(version *int32) result
	symbol, err := purego.Dlsym(library, "cuDriverGetVersion")
	if err != nil {
		return 0, err
	}
	purego.RegisterFunc(&get, symbol)
	var v int32
	if code := get(&v); code != 0 {
		return 0, fmt.Errorf("it does not tell its version (error %d)", code)
	}
	if v < 12000 {
		return 0, fmt.Errorf("it supports CUDA %d.%d, and dploda needs a driver for 12.0 or newer", v/1000, v%1000/10)
	}
	all := reflect.ValueOf(cu).Elem()
	for i := range all.NumField() {
		name := "cu" + all.Type().Field(i).Name
		symbol, err := purego.Dlsym(library, name)
		if err != nil && (name == "cuFuncLoad" || name == "cuFuncGetParamInfo") {
			continue
		}
		if err != nil {
			return 0, err
		}
		purego.RegisterFunc(all.Field(i).Addr().Interface(), symbol)
	}
	return int(v), nil
}

// check makes an error of what a function answered.
func (cu *functions) check(call string, code result) error {
	if code == 0 {
		return nil
	}
	e := &Error{Call: call, Code: int(code), Name: "unknown", Text: "an error that the driver does not explain"}
	var name, text *byte
	if cu.GetErrorName(code, &name) == 0 && cu.GetErrorString(code, &text) == 0 {
		e.Name, e.Text = unix.BytePtrToString(name), unix.BytePtrToString(text)
	}
	return e
}
