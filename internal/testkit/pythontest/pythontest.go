// Package pythontest runs several programs in one Python, since importing diffusers takes longer than most of them.
package pythontest

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"testing"
)

const runAll = `
import json, os, runpy, sys
for line in json.load(sys.stdin):
    if line[0] == "-c":
        sys.argv, sys.path[0] = ["-c", *line[2:]], ""
        print("$", *sys.argv, flush=True)
        exec(line[1], {"__name__": "__main__"})
    else:
        sys.argv, sys.path[0] = line, os.path.dirname(line[0])
        print("$", *sys.argv, flush=True)
        runpy.run_path(line[0], run_name="__main__")
print("` + completed + `")
`

const completed = "all programs have run"

// Run runs programs in the folder dir, up to the first that fails. Each is given as Python's arguments:
// a file, or -c and a text, and then its own.
func Run(t *testing.T, python, dir string, programs ...[]string) (output []byte, err error) {
	lines, err := json.Marshal(programs)
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(t.Context(), python, "-c", runAll)
	cmd.Dir, cmd.Stdin = dir, bytes.NewReader(lines)
	cmd.Env = append(os.Environ(), "OMP_NUM_THREADS=1", "HF_MODULES_CACHE="+t.TempDir())
	output, err = cmd.CombinedOutput()
	if err == nil && !bytes.Contains(output, []byte(completed)) {
		err = errors.New("a program has ended Python before the others ran")
	}
	return output, err
}
