package imports

import (
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "github.com/dploda/dploda"

// layers lists, for each package tree, the trees of this module that its
// non-test code may import. A tree may always import itself. What is missing
// here is forbidden: the reason stands on the line.
var layers = map[string][]string{
	// Leaves: one idea each, no knowledge of one another.
	"dp/plan":                    {},
	"internal/safetensors":       {"internal/storage/disk"},
	"internal/numeric/tensors":   {}, // shapes on slices; not of what
	"internal/format/images":     {"internal/attributes", "internal/regions", "internal/format/arrays", "internal/storage/disk", "internal/format/floatbits"},
	"internal/format/arrays":     {}, // npy and idx; not of what
	"internal/process/clock":     {},
	"internal/format/jsonfile":   {"internal/storage/disk"},
	"internal/wire":              {},
	"internal/format/floatbits":  {},
	"internal/process/buildinfo": {},
	"internal/storage/rundir":    {"internal/display/owner", "internal/storage/disk"},
	"internal/process/logs":      {},
	"internal/format/tfevents":   {}, // points and pictures; not of what
	"internal/process/safeguard": {},
	"internal/storage/disk":      {},                                                                                                                                                      // whole and durable files; not what is in them
	"internal/display/terminal":  {},                                                                                                                                                      // text for people; not of what
	"internal/network/certs":     {"internal/storage/disk", "internal/wire"},                                                                                                              // who a node is; not what it does
	"checkpoint":                 {"internal/storage/disk"},                                                                                                                               // named sections and blobs; neither training nor ranks
	"dataset":                    {"internal/attributes", "internal/regions", "internal/format/arrays", "internal/storage/disk", "internal/numeric/tensors", "internal/display/terminal"}, // never which example is sampled
	"internal/network/hub":       {"internal/safetensors", "internal/process/buildinfo", "internal/storage/disk"},
	"cmd/internal/reference":     {"internal/config"},
	"internal/config":            {"internal/attributes", "internal/regions"},
	"internal/attributes":        {},
	"internal/regions":           {},
	"internal/network/admin":     {"internal/process/safeguard"}, // numbers, sentences and stacks; not of what
	"internal/display/owner":     {"internal/display/terminal", "internal/storage/disk"},
	"internal/display/charts":    {},                                      // curves; not of what
	"internal/network/loopback":  {"internal/process/safeguard"},          // who may see a page; not what is on it
	"internal/storage/tags":      {"checkpoint", "internal/storage/disk"}, // keyed hashes on disk; not of what

	// The DP mathematics knows no model, network, clock or disk.
	"dp/ledger":  {"dp/plan"},
	"dp/sampler": {"dp/plan"},
	"dp/clip":    {"dp/plan", "internal/device/cpu/kernel"}, // loops on flat vectors
	"dp/noise":   {"dp/plan", "dp/ledger"},
	"dp/account": {},
	"dp/domain":  {"dp/plan", "dp/ledger", "dp/account"},
	"dp/release": {"dp"}, // all of it, for programs that have no coordinator

	// Devices execute op lists; they know no model and no DP.
	"internal/device":        {"internal/numeric/linalg", "internal/numeric/logistic", "internal/numeric/shrinkage", "internal/numeric/warp", "model/fmath"},
	"internal/numeric/optim": {"internal/device/cpu/kernel", "internal/format/floatbits"}, // the steps are kernels on flat vectors

	// Benchmarks measure devices, and works that others describe to them.
	"internal/bench": {"internal/device", "internal/numeric/optim"},
	// ... and every way for a sum to travel.
	"cmd/internal/bench/ring": {"internal/bench", "internal/network/bus", "internal/network/certs", "internal/wire", "ringallreduce"},

	// Models are op lists and mathematics; no DP, ranks or files of a run.
	"dataset/drawn":              {"dataset", "model/fmath"},
	"internal/numeric/resample":  {"internal/device"},
	"internal/numeric/warp":      {"internal/device/cpu/kernel"},
	"internal/numeric/linalg":    {"internal/device/cpu/kernel", "model/fmath"},
	"internal/numeric/logistic":  {"internal/device/cpu/kernel", "internal/numeric/linalg"},
	"internal/numeric/shrinkage": {"internal/device/cpu/kernel", "internal/numeric/linalg"},
	"internal/numeric/dct":       {"internal/device", "model/fmath"},
	"pipeline/internal/denoise":  {"internal/numeric/dct", "internal/device", "model", "worker/task"},
	"pipeline/internal/public":   {"dataset", "internal"},
	"model":                      {"internal/numeric/linalg", "internal/numeric/resample", "internal/numeric/warp", "internal/device", "internal/storage/disk", "internal/safetensors", "internal/numeric/optim", "internal/format/floatbits", "internal/numeric/tensors", "dataset"},
	"internal/vit":               {"model/encoder", "internal/numeric/resample", "internal/device", "internal/storage/disk", "internal/safetensors"},
	// ... but for the public bases, which are files, and have names in a cluster.
	"model/pretrained": {"model", "internal/vit", "internal/device", "internal/storage/disk", "internal/safetensors", "coordinator/bases", "dataset"},

	// Transport knows no gradient, no DP, no model.
	"internal/network/bus":  {"internal/wire", "internal/network/certs"},
	"internal/network/seal": {"internal/wire", "internal/network/certs"},
	"ringallreduce":         {"internal/wire", "internal/network/bus", "internal/network/certs"},
	"worker":                {"internal/wire", "internal/network/bus", "internal/network/certs", "internal/network/seal", "internal/process/safeguard", "ringallreduce"}, // no ε, no noise
	"worker/task":           {"model", "internal/device", "internal/format/floatbits", "internal/numeric/linalg", "internal/process/safeguard", "dp/plan", "dp/clip", "dataset"},

	// Sites add vectors up. Their machines have no socket, clock or disk.
	"internal/sites":           {},
	"internal/sites/transport": {"internal/sites"},
	"internal/sites/broker":    {"internal/sites"},
	"internal/sites/trial":     {"dataset/drawn", "internal/config", "internal/format/images", "internal/storage/disk"}, // all else by commands
	"internal/sites/keystore":  {"internal/sites", "internal/config", "internal/storage/disk"},
	"internal/sites/lobby":     {"internal/sites", "internal/config", "internal/attributes"}, // public settings; no image

	// The coordinator knows flat vectors; no layer, no image.
	"coordinator": {"dp", "checkpoint", "worker/fleet", "internal/wire", "internal/sites", "internal/storage/tags", "internal/network/certs", "internal/storage/disk", "internal/process/safeguard", "internal/display/terminal"},

	// The loop of all phases, and pre-training's steps: no noise, no sampler, no replica of the ledger.
	"coordinator/internal/driver":   {"coordinator/core", "dp/ledger", "worker/fleet", "internal/process/safeguard"},
	"coordinator/internal/pretrain": {"coordinator/internal/driver", "coordinator/core", "dp/ledger", "dp/plan", "worker/fleet"},

	// The cluster's part of the replicated state: pure, beside the ledger.
	"coordinator/jobs": {},
	// Operators and joining nodes speak with the cluster over it; what runs, it
	// knows by its config.
	"coordinator/api": {"coordinator/jobs", "coordinator/bases", "internal/process/buildinfo", "internal/network/certs", "internal/config", "internal/storage/rundir", "internal/storage/disk"},
	// A port, a replica of a log and one of files know neither entries nor vectors.
	"coordinator/peer":            {"internal/network/certs"},
	"coordinator/replica":         {"checkpoint", "internal/storage/disk"},
	"coordinator/bases":           {"internal/storage/disk"}, // hashes of a folder's files; neither models nor the network
	"coordinator/blobs":           {"coordinator/peer", "coordinator/replica", "checkpoint", "internal/network/certs", "internal/storage/disk"},
	"internal/testkit/faultproxy": {}, // breaks connections; not whose
	"internal/testkit/freeport":   {},
	"internal/testkit/webproxy":   {},
	"internal/testkit/testtier":   {},
	"internal/testkit/browser":    {}, // for tests

	// The audit drives the coordinator and workers with contributions of its
	// own; what a model contributes is described to it.
	"audit": {"dp", "coordinator", "worker", "internal/network/bus", "internal/sites", "internal/storage/tags"},

	// The pipeline joins everything; the command knows flags and exit codes.
	"pipeline": {"dp", "audit", "model", "internal", "checkpoint", "dataset", "coordinator", "worker", "ringallreduce"},
	// ... out of parts that know no run.
	"pipeline/watch":    {},
	"pipeline/inputs":   {"internal/attributes", "internal/regions", "internal/storage/tags", "internal/display/owner", "dataset", "internal/config", "internal/storage/disk", "internal/display/terminal"},
	"pipeline/privacy":  {"dp", "internal/storage/disk", "internal/display/terminal"}, // a function of the ledger
	"pipeline/results":  {"pipeline/privacy", "model", "internal/display/charts", "internal/config", "internal/regions", "internal/storage/disk", "internal/format/images", "internal/display/terminal"},
	"pipeline/crew":     {"coordinator", "worker", "dp/plan", "internal"},                    // workers; not of what
	"pipeline/statedir": {"pipeline/privacy", "coordinator", "checkpoint", "dp", "internal"}, // no model
	// A phase describes its releases; the run alone has the ledger, the noise and the fleet.
	"pipeline/internal/phase": {
		"pipeline/internal/statistics", "pipeline/privacy", "pipeline/results", "pipeline/internal/sampler", "pipeline/pretraining", "pipeline/watch",
		"dp/plan", "dp/clip", "dp/account", "dp/domain", "audit", "coordinator", "worker", "model", "checkpoint", "dataset", "internal",
	},
	"pipeline/internal/statistics": {"pipeline/internal/sampler", "model", "internal"},                                                                                                                                  // of one image; no units, no sums
	"pipeline/internal/labelprobe": {"pipeline/internal/phase", "pipeline/results", "model/draws", "dataset", "internal/attributes", "internal/regions", "internal/device", "internal/numeric", "internal/safetensors"}, // not the encoder
	"pipeline/internal/segmenter":  {"pipeline/internal/phase", "pipeline/results", "model/batch", "model/draws", "dataset", "internal/regions", "internal/device", "internal/numeric", "internal/safetensors"},         // nor here
	"pipeline/internal/compat":     {"pipeline/internal/phase", "pipeline/internal/sampler", "pipeline/results", "model", "internal/config"},
	"pipeline/internal/method": {
		"pipeline/internal/compat", "pipeline/internal/labelprobe", "pipeline/internal/segmenter",
		"pipeline/internal/phase", "pipeline/internal/statistics", "pipeline/privacy", "pipeline/results", "pipeline/internal/sampler", "pipeline/pretraining", "pipeline/watch",
		"dp/plan", "dp/clip", "dp/account", "dp/domain", "audit", "coordinator", "worker", "model", "checkpoint", "dataset", "internal",
	},
	// What is known before a run: no private image, no ledger's file, no noise.
	"pipeline/internal/runplan":   {"pipeline/internal/compat", "pipeline/internal/method", "pipeline/internal/phase", "pipeline/inputs", "pipeline/privacy", "pipeline/internal/sampler", "dp/plan", "dp/account", "dp/domain", "dp/ledger", "worker", "model", "dataset", "internal"},
	"pipeline/internal/forecast":  {"pipeline/internal", "pipeline/internal/sampler", "dp/plan", "dp/account", "dp/domain", "dp/ledger", "model", "dataset", "internal"},
	"pipeline/internal/draft":     {"pipeline/inputs", "pipeline/internal", "dp/ledger", "model", "dataset", "internal"},
	"pipeline/internal/canaries":  {"pipeline/internal/draft", "dataset", "internal"},
	"pipeline/internal/preflight": {"pipeline/internal/forecast", "pipeline/internal/runplan", "dp/plan", "dataset", "internal"},
	"pipeline/internal/trial":     {},
	"pipeline/internal/parts":     {"pipeline/internal/sampler", "pipeline/watch", "checkpoint", "dataset", "internal/format"},
	"pipeline/internal/evaluate":  {"pipeline/internal/parts", "pipeline/internal/phase", "pipeline/results", "model", "dataset", "internal"},
	"pipeline/internal/report":    {"pipeline/internal", "pipeline/privacy", "pipeline/results", "pipeline/internal/sampler", "dp/plan", "dp/account", "dp/domain", "dp/ledger", "model", "dataset", "internal"},
	"pipeline/internal/metrics":   {"pipeline/internal/phase/dpsgd", "pipeline/results", "internal"},
	// Released values: no ledger and no noise.
	"pipeline/internal/sampler": {"pipeline/results", "model", "worker/task", "dataset", "internal"},
	"pipeline/sampling":         {"pipeline/internal/compat", "pipeline/internal/parts", "pipeline/internal/public", "pipeline/internal/sampler", "pipeline/internal/runplan", "pipeline/results", "pipeline/watch", "model", "worker/task", "checkpoint", "dataset", "internal"},
	// What people see of a run, which it cannot change.
	"pipeline/page": {"pipeline/privacy", "pipeline/results", "pipeline/watch", "dp/ledger", "dataset", "internal"},
	// Public images: no part of the privacy mechanism.
	"pipeline/pretraining": {
		"pipeline/internal/denoise", "pipeline/internal/public", "pipeline/crew", "pipeline/inputs", "pipeline/internal/sampler", "pipeline/watch",
		"model", "worker", "coordinator", "checkpoint", "dataset", "internal",
	},
	"pipeline/inspect": {"pipeline/inputs", "pipeline/internal/runplan", "audit", "pipeline/privacy", "pipeline/results", "model", "dp/ledger", "checkpoint", "coordinator", "dataset", "internal"},
	// The processes of a cluster give coordinator and pipeline their surroundings.
	"cluster": {"pipeline", "coordinator", "checkpoint", "worker", "internal"},
	// ... and disturbs whole clusters, whose ledgers it reads.
	"cluster/chaos": {"cluster", "pipeline", "model/pretrained", "coordinator", "dp/ledger", "internal"},
	// What its owner knows of a data set's layout, the command line says in dataset's words.
	"cmd/dploda": {"cmd/internal", "cluster", "dataset", "pipeline", "model/pretrained", "audit", "internal", "dp/account", "dp/ledger", "checkpoint", "coordinator/api", "coordinator/bases", "coordinator/jobs", "coordinator/peer"},
	// gpucheck goes to machines without a network; its own test holds what it links.
	"cmd/gpucheck":          {"internal/bench", "internal/device", "internal/numeric", "internal/vit", "model", "dataset", "dp/plan", "worker/task", "tools"},
	"internal/lint/imports": {},
	"internal/lint/outlets": {},
	"tools":                 {},
	"tools/profile":         {"pipeline", "internal/config"},
	"tools/results":         {"internal/display/charts"},
	"tools/reference":       {"internal/config"},
	"tools/kernelgen":       {"internal/device/cpu/kernel/toomcook"},

	"internal/network/faultproxy": {}, // breaks connections; not whose
	"internal/network/freeport":   {},
}

// TestImportDirections reads every non-test Go file and checks its imports
// against layers, for every operating system and architecture at once.
func TestImportDirections(t *testing.T) {
	root := filepath.Join("..", "..", "..")
	files := 0
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			if name := d.Name(); path != root && (strings.HasPrefix(name, ".") || name == "testdata") {
				return filepath.SkipDir
			}
			if _, err := os.Stat(filepath.Join(path, "go.mod")); err == nil && path != root {
				return filepath.SkipDir // another module, which the program does not hold
			}
			return nil
		}
		if !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return nil
		}
		files++
		rel, err := filepath.Rel(root, path)
		if err != nil {
			return err
		}
		check(t, rel, path)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if files < 50 {
		t.Fatalf("only %d Go files seen: the walk has lost its way", files)
	}
}

func check(t *testing.T, rel, path string) {
	pkg := filepath.ToSlash(filepath.Dir(rel))
	layer := layerOf(pkg)
	if layer == "" {
		t.Errorf("%s: package %s has no place in the layers; give it one", rel, pkg)
		return
	}
	f, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ImportsOnly)
	if err != nil {
		t.Errorf("%s: %v", rel, err)
		return
	}
	for _, spec := range f.Imports {
		imported, _ := strconv.Unquote(spec.Path.Value)
		target, ours := strings.CutPrefix(imported, module+"/")
		if ours && !allowed(layer, target) {
			t.Errorf("%s imports %s: %s may import only %v", rel, target, layer, layers[layer])
		}
		if ours && namesAPhase(rel, target) {
			t.Errorf("%s imports the phase %s: the run walks runplan.Methods, and names none", rel, target)
		}
		if ours && buildsOnSuperseded(rel, target) {
			t.Errorf("%s imports the superseded %s: build on the mixture and the guide", rel, target)
		}
		if ours && callsKernels(pkg, target) {
			t.Errorf("%s imports %s: work on images goes into op lists, which any device runs; small vectors are for internal/numeric", rel, target)
		}
		if !ours {
			checkOutside(t, rel, pkg, imported)
		}
	}
}

// checkOutside holds the bans on single libraries.
func checkOutside(t *testing.T, rel, pkg, imported string) {
	switch {
	case strings.HasPrefix(imported, "math/rand") && pkg != "internal/device/conformance": // which only makes test cases
		t.Errorf("%s imports %s: noise, samples and keys come from cryptographic generators, draws from counters", rel, imported)
	case imported == "net/http/pprof" || imported == "expvar":
		t.Errorf("%s imports %s: it serves arguments, sizes and times; internal/network/admin serves what may be seen", rel, imported)
	case strings.HasPrefix(imported, "github.com/prometheus/") && pkg != "internal/network/admin":
		t.Errorf("%s imports %s: what is counted goes through internal/network/admin, whose numbers are listed one by one", rel, imported)
	case strings.HasPrefix(imported, "gorgonia.org/") && !slices.ContainsFunc([]string{"model", "dataset", "internal/numeric/tensors"}, func(tree string) bool { return within(pkg, tree) }):
		t.Errorf("%s imports %s: tensors are what Go programs get of models and images; who serves a cluster moves bytes", rel, imported)
	case imported == "C":
		t.Errorf("%s imports C: dploda builds without a C compiler", rel)
	case strings.HasPrefix(pkg, "dp/") && (imported == "os" || imported == "time" || strings.HasPrefix(imported, "net")):
		t.Errorf("%s imports %s: the DP mathematics knows no disk, clock or network", rel, imported)
	case pkg == "coordinator/jobs" && (imported == "os" || imported == "time" || strings.HasPrefix(imported, "net") || strings.Contains(imported, "raft")):
		t.Errorf("%s imports %s: the replicated state is a pure machine", rel, imported)
	case pkg == "internal/sites" && (imported == "os" || imported == "time" || strings.HasPrefix(imported, "net") || strings.Contains(imported, "nats")):
		t.Errorf("%s imports %s: sites and relay are pure state machines", rel, imported)
	case pkg == "coordinator/core" && (imported == "os" || strings.HasPrefix(imported, "net") || strings.Contains(imported, "raft")):
		t.Errorf("%s imports %s: the core is a pure state machine", rel, imported)
	}
}

// layerOf is the longest layer that holds the package.
func layerOf(pkg string) string {
	best := ""
	for layer := range layers {
		if within(pkg, layer) && len(layer) > len(best) {
			best = layer
		}
	}
	return best
}

// general are the helpers that all may use, except the DP mathematics.
var general = []string{"internal/process/clock", "internal/format/jsonfile"}

func allowed(layer, target string) bool {
	if within(target, layer) || slices.Contains(general, target) && !within(layer, "dp") && layer != "coordinator/jobs" {
		return true
	}
	for _, tree := range layers[layer] {
		if within(target, tree) {
			return true
		}
	}
	return false
}

func within(pkg, tree string) bool { return pkg == tree || strings.HasPrefix(pkg, tree+"/") }

// namesAPhase allows a method's packages only to that method, to the registry, to init, and to the superseded methods.
func namesAPhase(file, target string) bool {
	const methods = "pipeline/internal/method/"
	file = filepath.ToSlash(file)
	rest, ok := strings.CutPrefix(target, methods)
	name, _, _ := strings.Cut(rest, "/")
	return ok && !within(file, methods+name) && !within(file, door) && file != registry && file != "pipeline/internal/draft/methods.go"
}

// callsKernels reports that a part of a run, such as a method, bypasses the device.
func callsKernels(pkg, target string) bool {
	return within(pkg, "pipeline") && within(target, "internal/device/cpu") && target != "internal/device/cpu"
}

// TestLayersCanFail proves that the check refuses what it should.
func TestLayersCanFail(t *testing.T) {
	for _, file := range []string{"pipeline/run.go", "pipeline/internal/sampler/draw.go", "pipeline/internal/method/guide/link.go"} {
		if !namesAPhase(file, "pipeline/internal/method/mixture") {
			t.Errorf("%s may import a method", file)
		}
	}
	for _, target := range []string{"internal/device/cpu/kernel", "internal/device/cpu/steering"} {
		if !callsKernels("pipeline/internal/method/guide", target) {
			t.Errorf("a method may import %s", target)
		}
	}
	for _, c := range []struct {
		layer, target string
		want          bool
	}{
		{"dp/noise", "dp/ledger", true},
		{"dp/clip", "dp/ledger", false},
		{"worker", "dp/noise", false},
		{"pipeline/pretraining", "dp/noise", false},
		{"pipeline/sampling", "pipeline", false},
		{"coordinator", "model/unet", false},
		{"coordinator", "internal/numeric/tensors", false},
		{"worker", "internal/numeric/tensors", false},
		{"internal/device", "model/unet", false},
		{"internal/device", "internal/device/cpu", true},
	} {
		if got := allowed(c.layer, c.target); got != c.want {
			t.Errorf("allowed(%s, %s) = %v, want %v", c.layer, c.target, got, c.want)
		}
	}
}
