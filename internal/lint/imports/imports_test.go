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

// groups name trees that are allowed together.
var groups = map[string][]string{
	"LIBRARIES": {
		"internal/attributes", "internal/bench", "internal/config", "internal/data", "internal/device", "internal/display", "internal/format",
		"internal/network", "internal/nn/vit", "internal/numeric", "internal/process", "internal/regions", "internal/safetensors",
		"internal/drawn", "internal/sites", "internal/storage", "internal/wire",
	},
	"MODELS": {"model", "internal/nn", "internal/numeric/fmath"},
	"COORDINATOR": {
		"coordinator", "internal/cluster/api", "internal/cluster/bases", "internal/cluster/blobs", "internal/cluster/jobs",
		"internal/cluster/peer", "internal/cluster/replica", "internal/cluster/salvage",
	},
	"WORKERS": {"worker", "internal/fleet", "internal/task"},
	"RUN": {
		"pipeline", "internal/compare", "internal/crew", "internal/demo", "internal/evaluate", "internal/inputs", "internal/inspect",
		"internal/method", "internal/parts", "internal/phase", "internal/pretraining", "internal/public", "internal/report", "internal/runner",
		"internal/runplan", "internal/sampler", "internal/section", "internal/setup", "internal/statedir", "internal/statistics", "internal/stored",
		"internal/watch",
	},
}

// layers lists, for each package tree, the trees of this module that its
// non-test code may import. A tree may always import itself. What is missing
// here is forbidden: the reason stands on the line.
var layers = map[string][]string{
	// Leaves: one idea each, no knowledge of one another.
	"dp/plan":                    {},
	"internal/safetensors":       {"internal/storage/disk"},
	"internal/numeric/tensors":   {}, // shapes on slices; not of what
	"internal/format/images":     {"internal/attributes", "internal/regions", "internal/format/arrays", "internal/storage/disk", "internal/format/floatbits"},
	"internal/format/dicomfile":  {"internal/format/images"},
	"internal/format/arrays":     {}, // npy and idx; not of what
	"internal/process/clock":     {},
	"internal/format/jsonfile":   {"internal/storage/disk"},
	"internal/wire":              {},
	"internal/format/plaintext":  {},
	"internal/format/floatbits":  {},
	"internal/process/buildinfo": {},
	"internal/storage/rundir":    {"internal/display/owner", "internal/storage/disk"},
	"internal/process/logs":      {},
	"internal/format/tfevents":   {}, // points and pictures; not of what
	"internal/process/safeguard": {},
	"internal/storage/disk":      {},                                                                                                                                                                                                                                 // whole and durable files; not what is in them
	"internal/display/terminal":  {},                                                                                                                                                                                                                                 // text for people; not of what
	"internal/network/certs":     {"internal/storage/disk", "internal/wire"},                                                                                                                                                                                         // who a node is; not what it does
	"checkpoint":                 {"internal/storage/disk"},                                                                                                                                                                                                          // named sections and blobs; neither training nor ranks
	"dataset":                    {"internal/format/plaintext", "internal/format/floatbits", "internal/data", "internal/attributes", "internal/regions", "internal/format/arrays", "internal/storage/disk", "internal/numeric/tensors", "internal/display/terminal"}, // never which example is sampled
	"internal/data":              {"internal/format/plaintext", "internal/attributes", "internal/regions", "internal/format/arrays", "internal/storage/disk", "internal/display/terminal"},
	"internal/network/outbound":  {"internal/storage/disk"},
	"internal/network/hub":       {"internal/network/outbound", "internal/safetensors", "internal/process/buildinfo", "internal/storage/disk"},
	"internal/config":            {"internal/format/plaintext", "internal/attributes", "internal/regions"},
	"internal/attributes":        {"internal/data/problem"},
	"internal/regions":           {},
	"internal/network/admin":     {"internal/process/safeguard"}, // numbers, sentences and stacks; not of what
	"internal/display/owner":     {"internal/display/terminal", "internal/storage/disk"},
	"internal/display/charts":    {}, // curves; not of what
	"internal/display/plots":     {"internal/storage/disk"},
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
	"internal/device":        {"internal/numeric/linalg", "internal/numeric/logistic", "internal/numeric/shrinkage", "internal/numeric/warp", "internal/numeric/fmath"},
	"internal/numeric/optim": {"internal/device/cpu/kernel", "internal/format/floatbits"}, // the steps are kernels on flat vectors

	// Benchmarks measure devices, and works that others describe to them.
	"internal/bench": {"internal/device", "internal/numeric/optim"},
	// ... and every way for a sum to travel.
	"cmd/internal/bench/ring": {"internal/bench", "internal/network/bus", "internal/network/certs", "internal/wire", "ringallreduce"},

	// Models are op lists and mathematics; no DP, ranks or files of a run.
	"internal/drawn":               {"dataset", "internal/numeric/fmath"},
	"internal/numeric/resample":    {"internal/device"},
	"internal/numeric/warp":        {"internal/device/cpu/kernel"},
	"internal/numeric/linalg":      {"internal/device/cpu/kernel", "internal/numeric/fmath"},
	"internal/numeric/logistic":    {"internal/device/cpu/kernel", "internal/numeric/linalg"},
	"internal/numeric/shrinkage":   {"internal/device/cpu/kernel", "internal/numeric/linalg"},
	"internal/numeric/dct":         {"internal/device", "internal/numeric/fmath"},
	"internal/pretraining/denoise": {"internal/numeric/dct", "internal/device", "MODELS", "internal/task"},
	"internal/public":              {"dataset", "LIBRARIES"},
	"model":                        {"MODELS", "internal/numeric/linalg", "internal/numeric/resample", "internal/numeric/warp", "internal/device", "internal/storage/disk", "internal/safetensors", "internal/numeric/optim", "internal/format/floatbits", "internal/numeric/tensors", "dataset", "internal/drawn"},
	"internal/nn":                  {"MODELS", "internal/numeric/linalg", "internal/numeric/resample", "internal/numeric/warp", "internal/device", "internal/storage/disk", "internal/safetensors", "internal/numeric/optim", "internal/format/floatbits", "internal/numeric/tensors", "dataset", "internal/drawn"},
	"internal/numeric/fmath":       {},
	"internal/nn/vit":              {"internal/nn/encoder", "internal/numeric/resample", "internal/device", "internal/storage/disk", "internal/safetensors"},
	// ... but for the public bases, which are files, and have names in a cluster.
	"model/pretrained": {"MODELS", "internal/nn/vit", "internal/device", "internal/storage/disk", "internal/safetensors", "internal/cluster/bases", "dataset", "internal/drawn"},

	// Transport knows no gradient, no DP, no model.
	"internal/network/bus":  {"internal/wire", "internal/network/certs"},
	"internal/network/seal": {"internal/wire", "internal/network/certs"},
	"ringallreduce":         {"internal/wire", "internal/network/bus", "internal/network/certs"},
	"internal/fleet":        {"worker", "internal/wire", "internal/network/bus", "internal/network/certs", "internal/network/seal", "internal/process/safeguard", "ringallreduce"},
	"worker":                {"internal/fleet", "internal/wire", "internal/network/bus", "internal/network/certs", "internal/network/seal", "internal/process/safeguard", "ringallreduce"}, // no ε, no noise
	"internal/task":         {"MODELS", "internal/device", "internal/format/floatbits", "internal/numeric/linalg", "internal/process/safeguard", "dp/plan", "dp/clip", "dataset", "internal/drawn"},

	// Sites add vectors up. Their machines have no socket, clock or disk.
	"internal/sites":           {},
	"internal/sites/transport": {"internal/sites", "internal/network/outbound"},
	"internal/sites/broker":    {"internal/sites", "internal/storage/disk"},
	"internal/sites/trial":     {"internal/drawn", "internal/config", "internal/format/images", "internal/storage/disk"}, // all else by commands
	"internal/sites/keystore":  {"internal/sites", "internal/config", "internal/storage/disk"},
	"internal/sites/lobby":     {"internal/sites", "internal/config", "internal/attributes", "internal/display/terminal"}, // public settings; no image

	// The coordinator knows flat vectors; no layer, no image.
	"coordinator":              {"COORDINATOR", "dp", "checkpoint", "internal/fleet", "internal/wire", "internal/sites", "internal/storage/tags", "internal/network/certs", "internal/storage/disk", "internal/process/safeguard", "internal/display/terminal"},
	"internal/cluster/salvage": {"COORDINATOR", "dp", "checkpoint", "internal/fleet", "internal/wire", "internal/sites", "internal/storage/tags", "internal/network/certs", "internal/storage/disk", "internal/process/safeguard", "internal/display/terminal"},

	// The loop of all phases, and pre-training's steps: no noise, no sampler, no replica of the ledger.
	"coordinator/internal/driver":   {"coordinator/internal/core", "dp/ledger", "internal/fleet", "internal/process/safeguard"},
	"coordinator/internal/pretrain": {"coordinator/internal/driver", "coordinator/internal/core", "dp/ledger", "dp/plan", "internal/fleet"},

	// The cluster's part of the replicated state: pure, beside the ledger.
	"internal/cluster/jobs": {},
	// Operators and joining nodes speak with the cluster over it; what runs, it
	// knows by its config.
	"internal/cluster/api": {"internal/cluster/jobs", "internal/cluster/bases", "internal/process/buildinfo", "internal/network/certs", "internal/config", "internal/storage/rundir", "internal/storage/disk"},
	// A port, a replica of a log and one of files know neither entries nor vectors.
	"internal/cluster/peer":       {"internal/process/buildinfo", "internal/network/certs"},
	"internal/cluster/replica":    {"checkpoint", "internal/storage/disk"},
	"internal/cluster/bases":      {"internal/storage/disk"}, // hashes of a folder's files; neither models nor the network
	"internal/cluster/blobs":      {"internal/cluster/peer", "internal/cluster/replica", "checkpoint", "internal/network/certs", "internal/storage/disk"},
	"internal/testkit/domaintest": {"dp"},
	"internal/testkit/ledgertest": {"dp"},
	"internal/testkit/unettest":   {"MODELS", "LIBRARIES"},
	"internal/testkit/webproxy":   {},
	"internal/testkit/testtier":   {},
	"internal/testkit/browser":    {}, // for tests

	// The audit drives the coordinator and workers with contributions of its
	// own; what a model contributes is described to it.
	"internal/audit": {"dp", "COORDINATOR", "WORKERS", "internal/network/bus", "internal/sites", "internal/storage/tags"},

	// The pipeline joins everything; the command knows flags and exit codes.
	"internal/compare": {"RUN", "dp", "MODELS", "LIBRARIES", "dataset"},
	"internal/runner":  {"RUN", "dp", "internal/audit", "MODELS", "LIBRARIES", "checkpoint", "dataset", "COORDINATOR", "WORKERS", "ringallreduce"},
	// ... out of parts that know no run.
	"internal/watch":    {},
	"internal/inputs":   {"internal/data", "internal/stored/misread", "internal/drawn", "internal/attributes", "internal/regions", "internal/storage/tags", "internal/display/owner", "dataset", "internal/config", "internal/storage/disk", "internal/display/terminal"},
	"pipeline/privacy":  {"dp", "internal/storage/disk", "internal/display/terminal"}, // a function of the ledger
	"internal/section":  {"internal/nn/classifier", "internal/display/terminal"},
	"pipeline/results":  {"internal/section", "internal/sampler", "pipeline/privacy", "MODELS", "internal/display/charts", "internal/config", "internal/regions", "internal/storage/disk", "internal/format/images", "internal/display/terminal"},
	"internal/crew":     {"COORDINATOR", "WORKERS", "dp/plan", "LIBRARIES"},                   // workers; not of what
	"internal/statedir": {"pipeline/privacy", "COORDINATOR", "checkpoint", "dp", "LIBRARIES"}, // no model
	// A phase describes its releases; the run alone has the ledger, the noise and the fleet.
	"internal/phase":               {"internal/statistics", "pipeline/privacy", "internal/section", "internal/sampler", "internal/pretraining", "internal/watch", "dp/plan", "dp/clip", "dp/account", "dp/domain", "internal/audit", "COORDINATOR", "WORKERS", "MODELS", "checkpoint", "dataset", "LIBRARIES"},
	"internal/statistics":          {"internal/sampler", "MODELS", "LIBRARIES"},                                                                                                                                      // of one image; no units, no sums
	"internal/evaluate/labelprobe": {"internal/phase", "internal/section", "internal/nn/draws", "dataset", "internal/attributes", "internal/regions", "internal/device", "internal/numeric", "internal/safetensors"}, // not the encoder
	"internal/evaluate/segmenter":  {"internal/phase", "internal/section", "internal/nn/batch", "internal/nn/draws", "dataset", "internal/regions", "internal/device", "internal/numeric", "internal/safetensors"},   // nor here
	"internal/stored":              {"internal/method/guide", "internal/method/mixture", "internal/phase/effects", "internal/statistics", "internal/sampler", "MODELS", "dataset", "LIBRARIES"},
	"internal/method":              {"internal/evaluate/labelprobe", "internal/evaluate/segmenter", "internal/phase", "internal/statistics", "pipeline/privacy", "internal/section", "internal/sampler", "internal/pretraining", "internal/watch", "dp/plan", "dp/clip", "dp/account", "dp/domain", "internal/audit", "COORDINATOR", "WORKERS", "MODELS", "checkpoint", "dataset", "LIBRARIES"},
	// What is known before a run: no private image, no ledger's file, no noise.
	"internal/runplan":           {"internal/stored", "internal/method", "internal/phase", "internal/inputs", "pipeline/privacy", "internal/sampler", "dp/plan", "dp/account", "dp/domain", "dp/ledger", "WORKERS", "MODELS", "dataset", "LIBRARIES"},
	"internal/setup/forecast":    {"RUN", "internal/sampler", "dp/plan", "dp/account", "dp/domain", "dp/ledger", "MODELS", "dataset", "LIBRARIES"},
	"internal/setup/cohort":      {"internal/inputs", "internal/statedir", "dp/domain", "dp/ledger", "dataset", "LIBRARIES"},
	"internal/setup/draft":       {"internal/setup/cohort", "dp/domain", "internal/inputs", "RUN", "dp/ledger", "MODELS", "dataset", "LIBRARIES"},
	"internal/audit/canaries":    {"internal/setup/draft", "dataset", "LIBRARIES"},
	"internal/audit/specimen":    {"internal/audit", "RUN", "dp/plan", "coordinator", "worker", "MODELS", "dataset", "LIBRARIES"},
	"internal/audit/wholerun":    {"internal/audit/canaries", "RUN", "dataset", "LIBRARIES"},
	"internal/bench/works":       {"internal/audit/specimen", "RUN", "MODELS", "LIBRARIES"},
	"internal/demo":              {"internal/config", "internal/stored"},
	"internal/evaluate/features": {"RUN", "MODELS", "LIBRARIES"},
	"internal/evaluate/exact":    {"RUN", "internal/task", "MODELS", "dataset", "LIBRARIES"},
	"internal/evaluate/retrain":  {"RUN", "MODELS", "dataset", "LIBRARIES"},
	"internal/setup/admission":   {"internal/runplan", "internal/statedir", "pipeline/privacy", "dp/domain", "dp/ledger", "LIBRARIES"},
	"internal/setup/agreement":   {"internal/runplan", "pipeline/privacy", "LIBRARIES"},
	"internal/setup/preflight":   {"internal/setup/forecast", "internal/runplan", "dp/plan", "dataset", "LIBRARIES"},
	"internal/runner/trial":      {},
	"internal/parts":             {"internal/sampler", "internal/watch", "checkpoint", "dataset", "internal/format"},
	"internal/evaluate":          {"internal/section", "internal/parts", "internal/phase", "pipeline/results", "MODELS", "dataset", "LIBRARIES"},
	"internal/report":            {"RUN", "pipeline/privacy", "pipeline/results", "internal/sampler", "dp/plan", "dp/account", "dp/domain", "dp/ledger", "MODELS", "dataset", "LIBRARIES"},
	"internal/report/metrics":    {"internal/phase/dpsgd", "pipeline/results", "LIBRARIES"},
	// Released values: no ledger and no noise.
	"internal/sampler":  {"MODELS", "internal/task", "dataset", "LIBRARIES"},
	"pipeline/sampling": {"pipeline/privacy", "internal/stored", "internal/parts", "internal/public", "internal/sampler", "internal/runplan", "pipeline/results", "internal/watch", "MODELS", "internal/task", "checkpoint", "dataset", "LIBRARIES"},
	// What people see of a run, which it cannot change.
	"internal/report/page": {"pipeline/privacy", "pipeline/results", "internal/watch", "dp/ledger", "dataset", "LIBRARIES"},
	// Public images: no part of the privacy mechanism.
	"internal/pretraining": {"internal/pretraining/denoise", "internal/public", "internal/crew", "internal/inputs", "internal/sampler", "internal/watch", "MODELS", "WORKERS", "COORDINATOR", "checkpoint", "dataset", "LIBRARIES"},
	"internal/inspect":     {"internal/stored", "internal/inputs", "internal/runplan", "internal/audit", "pipeline/privacy", "pipeline/results", "MODELS", "dp/ledger", "checkpoint", "COORDINATOR", "dataset", "LIBRARIES"},
	// The processes of a cluster give coordinator and pipeline their surroundings.
	"internal/cluster": {"RUN", "COORDINATOR", "dp/ledger", "checkpoint", "WORKERS", "LIBRARIES"},
	// ... and disturbs whole clusters, whose ledgers it reads.
	"internal/chaos": {"internal/cluster", "RUN", "model/pretrained", "COORDINATOR", "dp/ledger", "LIBRARIES"},
	// What its owner knows of a data set's layout, the command line says in dataset's words.
	"cmd/dploda": {"cmd/internal", "internal/cluster", "internal/chaos", "dataset", "RUN", "model/pretrained", "internal/audit", "LIBRARIES", "dp/account", "dp/domain", "dp/ledger", "checkpoint", "internal/cluster/api", "internal/cluster/bases", "internal/cluster/jobs", "internal/cluster/peer"},
	// gpucheck goes to machines without a network; its own test holds what it links.
	"cmd/gpucheck":           {"internal/bench", "internal/device", "internal/numeric", "internal/nn/vit", "MODELS", "dataset", "dp/plan", "internal/task"},
	"internal/lint/imports":  {},
	"internal/lint/outlets":  {},
	"cmd/internal/reference": {"internal/config"},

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
	case pkg == "internal/cluster/jobs" && (imported == "os" || imported == "time" || strings.HasPrefix(imported, "net") || strings.Contains(imported, "raft")):
		t.Errorf("%s imports %s: the replicated state is a pure machine", rel, imported)
	case pkg == "internal/sites" && (imported == "os" || imported == "time" || strings.HasPrefix(imported, "net") || strings.Contains(imported, "nats")):
		t.Errorf("%s imports %s: sites and relay are pure state machines", rel, imported)
	case pkg == "coordinator/internal/core" && (imported == "os" || strings.HasPrefix(imported, "net") || strings.Contains(imported, "raft")):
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
	if within(target, layer) || slices.Contains(general, target) && !within(layer, "dp") && layer != "internal/cluster/jobs" {
		return true
	}
	for _, tree := range layers[layer] {
		if within(target, tree) || inGroup(target, tree) {
			return true
		}
	}
	return false
}

func inGroup(pkg, group string) bool {
	return slices.ContainsFunc(groups[group], func(tree string) bool { return within(pkg, tree) })
}

func within(pkg, tree string) bool { return pkg == tree || strings.HasPrefix(pkg, tree+"/") }

// namesAPhase allows a method's packages only to that method, to the registry, to init, and to the readers of stored files.
func namesAPhase(file, target string) bool {
	const methods, registry = "internal/method/", "internal/runplan/phases.go"
	file = filepath.ToSlash(file)
	rest, ok := strings.CutPrefix(target, methods)
	name, _, _ := strings.Cut(rest, "/")
	return ok && !within(file, methods+name) && !within(file, "internal/stored") && file != registry && file != "internal/setup/draft/methods.go"
}

// callsKernels reports that a part of a run, such as a method, bypasses the device.
func callsKernels(pkg, target string) bool {
	return inGroup(pkg, "RUN") && pkg != "internal/stored/distill" && within(target, "internal/device/cpu") && target != "internal/device/cpu"
}

// TestLayersCanFail proves that the check refuses what it should.
func TestLayersCanFail(t *testing.T) {
	for _, file := range []string{"internal/runner/run.go", "internal/sampler/draw.go", "internal/method/guide/link.go"} {
		if !namesAPhase(file, "internal/method/mixture") {
			t.Errorf("%s may import a method", file)
		}
	}
	for _, target := range []string{"internal/device/cpu/kernel", "internal/device/cpu/steering"} {
		if !callsKernels("internal/method/guide", target) {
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
		{"internal/pretraining", "dp/noise", false},
		{"pipeline/sampling", "internal/runner", false},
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
