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

// floors lists the folders from the bottom, as docs/architecture.md shows them. A package may import
// its own folder and the folders of lower floors.
var floors = [][]string{
	{"internal/system"},
	{"internal/format", "checkpoint"},
	{"internal/network", "internal/device", "internal/data"},
	{"ringallreduce", "internal/replica", "dp", "internal/nn", "dataset"},
	{"worker", "internal/fleet", "model", "internal/inputs", "internal/persons"},
	{"coordinator", "internal/phase"},
	{"internal/method"},
	{"pipeline"},
	{"internal/run"},
	{"internal/cluster"},
	{"internal/command"},
	{"cmd", "internal/testkit", "internal/lint"},
}

// A ban forbids imports that the floors would allow: packages in the trees from import none in the trees of.
type ban struct {
	from, of []string
	reason   string
}

var bans = []ban{
	{
		[]string{"dp"}, []string{"checkpoint", "internal/system", "internal/format", "internal/network", "internal/data"},
		"the DP mathematics knows no disk, clock or network",
	},
	{[]string{"dp/clip", "dp/sampler", "dp/plan", "dp/account"}, []string{"dp/ledger", "dp/domain"}, "these know no ledger"},
	{[]string{"worker", "internal/fleet", "model", "internal/inputs"}, []string{"dp"}, "these know no ε, sample or noise"},
	{
		[]string{"coordinator", "worker", "internal/fleet", "internal/replica", "ringallreduce"},
		[]string{"model", "dataset", "internal/nn", "internal/device", "internal/inputs"},
		"the step protocol moves flat vectors, and knows no layer or image",
	},
	{[]string{"coordinator/internal"}, []string{"internal/replica"}, "the loop of all phases holds no replica of the ledger"},
	{[]string{"internal/phase", "internal/method"}, []string{"dp/ledger", "internal/replica", "internal/fleet"}, "the run alone has the ledger and the fleet"},
	{[]string{"internal/phase/labelprobe", "internal/phase/segmenter"}, []string{"internal/nn/vit", "internal/nn/encoder"}, "a judge must not share the encoder that steered the images"},
	{[]string{"internal/phase/sampler", "internal/phase/statistics", "internal/run/pretraining"}, []string{"dp"}, "these take no part in the privacy mechanism"},
}

// noisers are the only packages that may draw a step's sample or its noise.
var noisers = []string{"coordinator", "dp/release"}

// TestImportDirections reads every non-test Go file and checks its imports
// against floors and bans, for every operating system and architecture at once.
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
	if floorOf(pkg) < 0 {
		t.Errorf("%s lies on no floor: move it into a folder that docs/architecture.md lists", rel)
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
		if reason := forbidden(pkg, target); ours && reason != "" {
			t.Errorf("%s imports %s: %s", rel, target, reason)
		}
		if ours && namesAPhase(rel, target) {
			t.Errorf("%s imports the phase %s: the run walks method.All, and names none", rel, target)
		}
		if ours && callsKernels(pkg, target) {
			t.Errorf("%s imports %s: work on images goes into op lists, which any device runs; small vectors are for internal/device/numeric", rel, target)
		}
		if !ours {
			checkOutside(t, rel, pkg, imported)
		}
	}
}

// checkOutside holds the bans on single libraries.
func checkOutside(t *testing.T, rel, pkg, imported string) {
	switch {
	case strings.HasPrefix(imported, "math/rand") && pkg != "internal/device/conformance" && pkg != "internal/testkit/histories": // which only make test cases
		t.Errorf("%s imports %s: noise, samples and keys come from cryptographic generators, draws from counters", rel, imported)
	case imported == "net/http/pprof" || imported == "expvar":
		t.Errorf("%s imports %s: it serves arguments, sizes and times; internal/network/admin serves what may be seen", rel, imported)
	case strings.HasPrefix(imported, "github.com/prometheus/") && pkg != "internal/network/admin":
		t.Errorf("%s imports %s: what is counted goes through internal/network/admin, whose numbers are listed one by one", rel, imported)
	case strings.HasPrefix(imported, "gorgonia.org/") && !withinAny(pkg, []string{"model", "dataset", "internal/device/numeric/tensors"}):
		t.Errorf("%s imports %s: tensors are what Go programs get of models and images; who serves a cluster moves bytes", rel, imported)
	case imported == "C":
		t.Errorf("%s imports C: dploda builds without a C compiler", rel)
	case strings.HasPrefix(pkg, "dp/") && (imported == "os" || imported == "time" || strings.HasPrefix(imported, "net")):
		t.Errorf("%s imports %s: the DP mathematics knows no disk, clock or network", rel, imported)
	case pkg == "internal/replica/jobs" && (imported == "os" || imported == "time" || strings.HasPrefix(imported, "net") || strings.Contains(imported, "raft")):
		t.Errorf("%s imports %s: the replicated state is a pure machine", rel, imported)
	case pkg == "internal/network/sites" && (imported == "os" || imported == "time" || strings.HasPrefix(imported, "net") || strings.Contains(imported, "nats")):
		t.Errorf("%s imports %s: sites and relay are pure state machines", rel, imported)
	case pkg == "coordinator/internal/core" && (imported == "os" || strings.HasPrefix(imported, "net") || strings.Contains(imported, "raft")):
		t.Errorf("%s imports %s: the core is a pure state machine", rel, imported)
	}
}

// folderOf is the folder at the top, or in internal, that holds the package.
func folderOf(pkg string) string {
	names := strings.Split(pkg, "/")
	if names[0] == "internal" && len(names) > 1 {
		return "internal/" + names[1]
	}
	return names[0]
}

func floorOf(pkg string) int {
	return slices.IndexFunc(floors, func(folders []string) bool { return slices.Contains(folders, folderOf(pkg)) })
}

// forbidden says why pkg may not import target, or is empty.
func forbidden(pkg, target string) string {
	if folderOf(pkg) != folderOf(target) && floorOf(target) >= floorOf(pkg) {
		return folderOf(target) + " is on no lower floor than " + folderOf(pkg)
	}
	if (target == "dp/noise" || target == "dp/sampler") && !slices.Contains(noisers, pkg) {
		return "only the coordinator samples and adds noise"
	}
	for _, b := range bans {
		if withinAny(pkg, b.from) && withinAny(target, b.of) {
			return b.reason
		}
	}
	return ""
}

func withinAny(pkg string, trees []string) bool {
	return slices.ContainsFunc(trees, func(tree string) bool { return within(pkg, tree) })
}

func within(pkg, tree string) bool { return pkg == tree || strings.HasPrefix(pkg, tree+"/") }

// namesAPhase allows a method's packages only to that method, to the registry, to init, and to the readers of stored files.
func namesAPhase(file, target string) bool {
	const methods, registry = "internal/method/", "internal/method/method.go"
	file = filepath.ToSlash(file)
	rest, ok := strings.CutPrefix(target, methods)
	name, _, _ := strings.Cut(rest, "/")
	return ok && name != "stored" && !within(file, methods+name) && !within(file, "internal/method/stored") && file != registry && file != "internal/run/setup/draft/methods.go"
}

// callsKernels reports that a part of a run, such as a method, bypasses the device.
func callsKernels(pkg, target string) bool {
	return floorOf(pkg) >= floorOf("internal/phase") && folderOf(pkg) != "cmd" && pkg != "internal/method/stored/distill" && within(target, "internal/device/cpu") && target != "internal/device/cpu"
}

// TestFloorsCanFail proves that the check refuses what it should.
func TestFloorsCanFail(t *testing.T) {
	for _, file := range []string{"internal/run/runner/run.go", "internal/phase/sampler/draw.go", "internal/method/guide/link.go"} {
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
		pkg, target string
		want        bool
	}{
		{"dp/noise", "dp/ledger", true},
		{"dp/clip", "dp/ledger", false},
		{"worker", "dp/noise", false},
		{"internal/run/pretraining", "dp/noise", false},
		{"pipeline/sampling", "internal/run/runner", false},
		{"coordinator", "model/unet", false},
		{"coordinator", "internal/device/numeric/tensors", false},
		{"worker", "internal/device/numeric/tensors", false},
		{"internal/device", "model/unet", false},
		{"internal/device", "internal/data/regions", false},
		{"internal/device", "internal/device/cpu", true},
	} {
		if got := forbidden(c.pkg, c.target) == ""; got != c.want {
			t.Errorf("%s may import %s: %v", c.pkg, c.target, got)
		}
	}
}
