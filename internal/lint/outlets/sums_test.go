package outlets

import (
	"go/ast"
	"go/types"
	"path"
	"slices"
	"strings"
	"testing"
)

// allowedSums are the tasks that write into their sum rather than pass it on, and the uses of
// dp/clip's parts outside it, each with the reason.
var allowedSums = map[string]string{
	"internal/phase/task: Blocks writes its sum":             "adds up its threads' sums, which dp/clip made, and counts the units",
	"internal/phase/task: *Gradient writes its sum":          "likewise",
	"internal/command/audit: sums writes its sum":            "made-up integers",
	"internal/command/audit: canaries writes its sum":        "made-up integers",
	"internal/command/audit: absentees writes its sum":       "counts the absent units",
	"internal/run/pretraining: *pretrainTask writes its sum": "public images",
	"internal/nn/batch: kernel.AddRounded":                   "gradients of public and of synthetic images",
}

// clippingParts scale to a clipping norm, or round to the grid.
var clippingParts = []string{
	"clip.Contribution", "clip.Factor", "clip.Target", "clip.Side", "clip.Loss", "clip.Indicator",
	"kernel.AddRounded", "kernel.Quantize", "kernel.Accumulate",
}

// A private value gets into a sum only through dp/clip. A task passes its sum on, and nothing else clips or rounds.
func TestOnlyDPClips(t *testing.T) {
	for _, problem := range parseProgram(t).checkSums() {
		t.Error(problem)
	}
}

func TestPlantedClippersAreFound(t *testing.T) {
	p := parseProgram(t)
	const task = "func (n naive) Accumulate(ctx context.Context, step uint64, key [32]byte, ids []uint32, total []int32) error "
	for planted, want := range map[string]string{
		task + "{ total[0]++; return nil }":                               "naive writes its sum",
		task + "{ n.add(total); return nil }":                             "naive writes its sum",
		task + "{ return n.next.Accumulate(ctx, step, key, ids, total) }": "",
		"func own() { f, _ := clip.Factor(2, 1, m) }":                     "clip.Factor",
		"func own() { kernel.AddRounded(sum, 1, v, 9) }":                  "kernel.AddRounded",
		"func own() { stream.Accumulate(n, scale, limit, sum, kept) }":    "stream.Accumulate",
		"func own() { sum[0] += int32(v) }":                               "int32(v)",
	} {
		problems := p.with(t, "internal/phase/task/planted.go", "package task\n"+planted).checkSums()
		if found := strings.Join(problems, "\n"); !strings.Contains(found, want) || (want == "") != (found == "") {
			t.Errorf("%s: found %q, want %q", planted, found, want)
		}
	}
}

// clippersOf lists the places where a file clips, rounds or writes a sum.
func clippersOf(name string, file *ast.File) (found []string) {
	pkg := path.Dir(name)
	// Devices lend dp/clip their loops.
	if slices.ContainsFunc([]string{"dp/", "internal/device/"}, func(tree string) bool { return strings.HasPrefix(name, tree) }) {
		return nil
	}
	for _, d := range file.Decls {
		f, _ := d.(*ast.FuncDecl)
		sum := sumOf(f)
		if sum != "" && writes(f.Body, sum) {
			found = append(found, pkg+": "+types.ExprString(f.Recv.List[0].Type)+" writes its sum")
		}
		for n := range ast.Preorder(d) {
			switch n := n.(type) {
			case *ast.SelectorExpr:
				if part := types.ExprString(n); slices.Contains(clippingParts, part) {
					found = append(found, pkg+": "+part)
				}
			case *ast.CallExpr:
				// Tasks and streams both have an Accumulate; only a stream's is not given a context.
				called := types.ExprString(n.Fun)
				if strings.HasSuffix(called, ".Accumulate") && len(n.Args) == 5 && !isContext(n.Args[0]) {
					found = append(found, pkg+": "+called)
				} else if pkg == "internal/phase/task" && called == "int32" && !strings.HasPrefix(types.ExprString(n.Args[0]), "len(") {
					found = append(found, pkg+": "+types.ExprString(n))
				}
			}
		}
	}
	return found
}

func (p *program) checkSums() (problems []string) {
	found := map[string]bool{}
	for _, all := range p.clippers {
		for _, what := range all {
			found[what] = true
		}
	}
	compare(found, allowedSums, func(what, _ string) {
		if found[what] {
			problems = append(problems, what+": private values are clipped and rounded in dp/clip alone; use task.Blocks or task.Gradient")
		} else {
			problems = append(problems, what+" is listed and does not exist")
		}
	})
	return problems
}

func isContext(e ast.Expr) bool {
	text := strings.ToLower(types.ExprString(e))
	return strings.Contains(text, "ctx") || strings.Contains(text, "context")
}

// sumOf names the sum of a worker.Task's Accumulate; of any other function it is "".
func sumOf(f *ast.FuncDecl) string {
	if f == nil || f.Recv == nil || f.Name.Name != "Accumulate" || f.Type.Params.NumFields() != 5 {
		return ""
	}
	last := f.Type.Params.List[len(f.Type.Params.List)-1]
	if types.ExprString(last.Type) != "[]int32" || len(last.Names) == 0 {
		return ""
	}
	return last.Names[0].Name
}

// writes reports whether a body does more with its sum than measure it, wipe it or give it to another task.
func writes(body *ast.BlockStmt, sum string) bool {
	uses := 0
	for n := range ast.Preorder(body) {
		switch n := n.(type) {
		case *ast.Ident:
			if n.Name == sum {
				uses++
			}
		case *ast.CallExpr:
			called := types.ExprString(n.Fun)
			if (called == "len" || called == "clear" || strings.HasSuffix(called, ".Accumulate")) && len(n.Args) > 0 && types.ExprString(n.Args[len(n.Args)-1]) == sum {
				uses--
			}
		}
	}
	return uses > 0
}
