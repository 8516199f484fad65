//go:build cuda && linux

package driver

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"fmt"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Numbers of cuda.h.
const (
	clockRate           = 13 // CU_DEVICE_ATTRIBUTE_…
	multiprocessorCount = 16
	computeMode         = 20
	memoryClockRate     = 36
	memoryBusWidth      = 37
	capabilityMajor     = 75
	capabilityMinor     = 76

	exclusiveProcess    = 3 // CU_COMPUTEMODE_EXCLUSIVE_PROCESS
	blockingSync        = 4 // CU_CTX_SCHED_BLOCKING_SYNC: who waits for the GPU leaves the processor to others
	dynamicSharedMemory = 8 // CU_FUNC_ATTRIBUTE_MAX_DYNAMIC_SHARED_SIZE_BYTES
	streamNonBlocking   = 1 // the default stream does not order it
	captureThreadLocal  = 1 // other threads may go on calling what cannot be captured
	recordExternal      = 1 // CU_EVENT_RECORD_EXTERNAL: the event is seen outside of the graph
)

// table gives the functions the shape that the device wants.
func (cu *functions) table() *Table {
	return &Table{
		GPUs: cu.gpus,
		Retain: func(ordinal int) (Context, error) {
			device, err := cu.device(ordinal)
			if err != nil {
				return 0, err
			}
			cu.DevicePrimaryCtxSetFlags_v2(device, blockingSync) // a driver that refuses it for an open context does as well
			return get(cu, "cuDevicePrimaryCtxRetain", func(c *Context) result { return cu.DevicePrimaryCtxRetain(c, device) })
		},
		SetCurrent: func(c Context) error { return cu.check("cuCtxSetCurrent", cu.CtxSetCurrent(c)) },
		MemoryInfo: func() (free, total int64, err error) {
			err = cu.check("cuMemGetInfo", cu.MemGetInfo_v2(&free, &total))
			return free, total, err
		},

		LoadModule:   cu.loadModule,
		UnloadModule: func(m Module) error { return cu.check("cuModuleUnload", cu.ModuleUnload(m)) },
		Function:     cu.function,
		AllowShared: func(f Function, bytes int) error {
			return cu.check("cuFuncSetAttribute", cu.FuncSetAttribute(f.Handle, dynamicSharedMemory, int32(bytes)))
		},

		Allocate: func(bytes int64) (Address, error) {
			at, err := get(cu, "cuMemAlloc", func(at *Address) result { return cu.MemAlloc_v2(at, bytes) })
			if err != nil {
				return 0, fmt.Errorf("%d MiB of the GPU's memory: %w", bytes>>20, err)
			}
			return at, nil
		},
		Free: func(at Address) error { return cu.check("cuMemFree", cu.MemFree_v2(at)) },
		AllocateHost: func(bytes int) ([]byte, Address, error) {
			p, err := get(cu, "cuMemHostAlloc", func(p *unsafe.Pointer) result { return cu.MemHostAlloc(p, int64(bytes), 0) })
			if err != nil {
				return nil, 0, fmt.Errorf("%d MiB of locked host memory: %w", bytes>>20, err)
			}
			return unsafe.Slice((*byte)(p), bytes), Address(uintptr(p)), nil
		},
		FreeHost: func(b []byte) error { return cu.check("cuMemFreeHost", cu.MemFreeHost(unsafe.SliceData(b))) },

		NewStream: func() (Stream, error) {
			return get(cu, "cuStreamCreate", func(s *Stream) result { return cu.StreamCreate(s, streamNonBlocking) })
		},
		DestroyStream: func(s Stream) error { return cu.check("cuStreamDestroy", cu.StreamDestroy_v2(s)) },
		Synchronize:   func(s Stream) error { return cu.check("cuStreamSynchronize", cu.StreamSynchronize(s)) },
		CopyIn: func(s Stream, to, from Address, bytes int64) error {
			if bytes == 0 { // no node of a graph
				return nil
			}
			return cu.check("cuMemcpyHtoDAsync", cu.MemcpyHtoDAsync_v2(to, from, bytes, s))
		},
		CopyOut: func(s Stream, to, from Address, bytes int64) error {
			if bytes == 0 {
				return nil
			}
			return cu.check("cuMemcpyDtoHAsync", cu.MemcpyDtoHAsync_v2(to, from, bytes, s))
		},
		Clear: func(s Stream, at Address, bytes int64) error {
			if bytes == 0 {
				return nil
			}
			return cu.check("cuMemsetD8Async", cu.MemsetD8Async(at, 0, bytes, s))
		},
		Launch: cu.launch,

		BeginCapture: func(s Stream) error {
			return cu.check("cuStreamBeginCapture", cu.StreamBeginCapture_v2(s, captureThreadLocal))
		},
		EndCapture: func(s Stream) (Graph, error) {
			recorded, err := get(cu, "cuStreamEndCapture", func(g *uintptr) result { return cu.StreamEndCapture(s, g) })
			if err != nil {
				return 0, err
			}
			defer cu.GraphDestroy(recorded)
			return get(cu, "cuGraphInstantiate", func(g *Graph) result { return cu.GraphInstantiateWithFlags(g, recorded, 0) })
		},
		LaunchGraph:  func(g Graph, s Stream) error { return cu.check("cuGraphLaunch", cu.GraphLaunch(g, s)) },
		DestroyGraph: func(g Graph) error { return cu.check("cuGraphExecDestroy", cu.GraphExecDestroy(g)) },

		NewEvent: func() (Event, error) {
			return get(cu, "cuEventCreate", func(e *Event) result { return cu.EventCreate(e, 0) })
		},
		DestroyEvent: func(e Event) error { return cu.check("cuEventDestroy", cu.EventDestroy_v2(e)) },
		Record:       func(e Event, s Stream) error { return cu.check("cuEventRecord", cu.EventRecord(e, s)) },
		RecordInGraph: func(e Event, s Stream) error {
			return cu.check("cuEventRecordWithFlags", cu.EventRecordWithFlags(e, s, recordExternal))
		},
		Elapsed: func(from, to Event) (float64, error) {
			milliseconds, err := get(cu, "cuEventElapsedTime", func(t *float32) result { return cu.EventElapsedTime(t, from, to) })
			return float64(milliseconds) / 1000, err
		},
	}
}

// get returns what a function of the driver writes.
func get[T any](cu *functions, call string, f func(*T) result) (T, error) {
	var v T
	err := cu.check(call, f(&v))
	return v, err
}

func (cu *functions) device(ordinal int) (int32, error) {
	return get(cu, "cuDeviceGet", func(d *int32) result { return cu.DeviceGet(d, int32(ordinal)) })
}

func (cu *functions) gpus() ([]GPU, error) {
	count, err := get(cu, "cuDeviceGetCount", func(n *int32) result { return cu.DeviceGetCount(n) })
	if err != nil {
		return nil, err
	}
	gpus := make([]GPU, count)
	for i := range gpus {
		if gpus[i], err = cu.describe(i); err != nil {
			gpus[i] = GPU{Ordinal: i, Fault: fmt.Errorf("the driver cannot describe GPU %d: %w", i, err)}
		}
	}
	return gpus, nil
}

func (cu *functions) describe(ordinal int) (GPU, error) {
	device, err := cu.device(ordinal)
	if err != nil {
		return GPU{}, err
	}
	g := GPU{Ordinal: ordinal}
	name := make([]byte, 256)
	if err := cu.check("cuDeviceGetName", cu.DeviceGetName(&name[0], int32(len(name)), device)); err != nil {
		return GPU{}, err
	}
	g.Name = unix.ByteSliceToString(name)
	id := make([]byte, 16)
	if err := cu.check("cuDeviceGetUuid", cu.DeviceGetUuid_v2(&id[0], device)); err != nil {
		return GPU{}, err
	}
	g.UUID = fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:])
	if err := cu.check("cuDeviceTotalMem", cu.DeviceTotalMem_v2(&g.Memory, device)); err != nil {
		return GPU{}, err
	}
	mode := 0
	for attribute, to := range map[int32]*int{
		clockRate: &g.ClockKHz, multiprocessorCount: &g.Multiprocessors, memoryClockRate: &g.MemoryClockKHz,
		memoryBusWidth: &g.MemoryBusBits, capabilityMajor: &g.Major, capabilityMinor: &g.Minor, computeMode: &mode,
	} {
		value, err := get(cu, "cuDeviceGetAttribute", func(v *int32) result { return cu.DeviceGetAttribute(v, attribute, device) })
		if err != nil {
			return GPU{}, err
		}
		*to = int(value)
	}
	g.Exclusive = mode == exclusiveProcess
	return g, nil
}

// loadModule does not give a cubin that was cut off to the driver, which is not
// told where it ends.
func (cu *functions) loadModule(image []byte) (Module, error) {
	if bytes.HasPrefix(image, []byte("\x7fELF")) {
		if !whole(image) {
			return 0, fmt.Errorf("the kernels' binary is cut off after %d bytes", len(image))
		}
	} else {
		image = append(bytes.Clone(image), 0) // PTX is a text
	}
	m, err := get(cu, "cuModuleLoadData", func(m *Module) result { return cu.ModuleLoadData(m, &image[0]) })
	if err != nil {
		return 0, fmt.Errorf("the driver does not take the kernels: %w", err)
	}
	return m, nil
}

// whole tells whether an ELF file has all that its header counts. (Package
// debug/elf does not take a cubin, whose version is its own.)
func whole(image []byte) bool {
	var h elf.Header64
	if _, err := binary.Decode(image, binary.LittleEndian, &h); err != nil {
		return false
	}
	size := uint64(len(image))
	return h.Phoff+uint64(h.Phentsize)*uint64(h.Phnum) <= size && h.Shoff+uint64(h.Shentsize)*uint64(h.Shnum) <= size
}

// function finds a kernel. Drivers before CUDA 12.4 load it with that, and do not tell what
// arguments it takes.
func (cu *functions) function(m Module, name string) (f Function, err error) {
	f.Handle, err = get(cu, "cuModuleGetFunction", func(f *uintptr) result { return cu.ModuleGetFunction(f, m, name) })
	if err == nil && cu.FuncLoad != nil {
		err = cu.check("cuFuncLoad", cu.FuncLoad(f.Handle))
	}
	if err == nil && cu.FuncGetParamInfo != nil {
		var offset uint64
		err = cu.check("cuFuncGetParamInfo", cu.FuncGetParamInfo(f.Handle, 0, &offset, &f.Arguments))
	}
	if err != nil {
		return Function{}, fmt.Errorf("kernel %s: %w", name, err)
	}
	return f, nil
}

// launch does not start a kernel with too few arguments: it would read what lies behind
// them.
func (cu *functions) launch(s Stream, l Launch) error {
	if n := l.Function.Arguments; n > 0 && n != uint64(len(l.Args)) {
		return fmt.Errorf("a kernel takes %d bytes of arguments and was given %d", n, len(l.Args))
	}
	args := unsafe.Pointer(unsafe.SliceData(l.Args))
	return cu.check("cuLaunchKernel", cu.LaunchKernel(l.Function.Handle, uint32(l.Grid[0]), uint32(l.Grid[1]), uint32(l.Grid[2]),
		uint32(l.Threads), 1, 1, uint32(l.Shared), s, &args, nil))
}
