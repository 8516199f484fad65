package main

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/dploda/dploda/internal/testkit/testtier"
)

// TestTheSameImagesGetNoSecondBudget moves between 'run' and a cluster on one machine.
func TestTheSameImagesGetNoSecondBudget(t *testing.T) {
	testtier.Need(t, "starts clusters of its own")
	t.Parallel()
	home, address := t.TempDir(), ownLoopback(7600)
	writeTintedClasses(t, filepath.Join(home, "pictures"), 200)
	const config = `name: n
data: {kind: folder, folder: pictures, class_names: [basophil, platelet], nominal_size: 400, transform: {resize: [28, 28]}, skip_checks: [noise]}
privacy: {domain: pictures, epsilon: 8}
direct: {image: [3, 28, 28]}
finetune: {batch: 16, steps: 2}
workers: {count: 1, threads: 1}
`
	if err := os.WriteFile(filepath.Join(home, "run.yaml"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	shell := func(line string) *process {
		return startProgram(t, "env", "-C", home, "XDG_STATE_HOME="+home, "bash", "-c", "exec env "+line)
	}
	expect := func(code int, want, line string) { t.Helper(); shell(line).expect(code, want) }
	serve := func(p *process) *process {
		t.Helper()
		if !p.until(func() bool { return strings.Contains(p.stdout.String(), "The cluster runs") }) {
			t.Fatal(p.stderr.String())
		}
		return p
	}
	const register, renamed = "dploda domain register --epsilon 8 --delta 1e-5 ", "DPLODA_PRIVACY_DOMAIN=other "
	const byImages, byName = "has charged some of these images", `has charged data domain "pictures"`
	begin, operator := "dploda cluster start "+address, "DPLODA_CLUSTER="+address+" DPLODA_IDENTITY=dploda-cluster/operator "
	expect(0, "", register+"pictures")
	expect(0, "privacy spent", "dploda run run.yaml")
	expect(1, byName, register+"pictures --state second")
	expect(0, "", register+"other --state second")
	expect(1, byImages, renamed+"dploda run run.yaml --state second --out again")

	// Without a terminal the cluster starts empty, and refuses the images under any name, from any client.
	empty := serve(shell(begin))
	expect(1, "--from-site", operator+"dploda submit run.yaml")
	expect(1, byName, operator+register+"pictures")
	expect(0, "", operator+register+"other")
	elsewhere := "XDG_STATE_HOME=" + t.TempDir() + " " + operator + renamed
	expect(1, "charged on coordinator", elsewhere+"dploda submit run.yaml")
	expect(1, byImages, elsewhere+"dploda submit run.yaml --no-image-check --wait --out again2")
	if empty.strike(syscall.SIGTERM); !strings.Contains(empty.stderr.String(), "start again with --from-site") {
		t.Errorf("the machine's ledger is not noticed:\n%s", empty.stderr.String())
	}
	if err := os.RemoveAll(filepath.Join(home, "dploda-cluster")); err != nil {
		t.Fatal(err)
	}

	terminal, _, keyboard := pseudoTerminal(t)
	if _, err := keyboard.WriteString("maybe\ny\n"); err != nil {
		t.Fatal(err)
	}
	serve(shell(begin + " <" + terminal + " 2>" + terminal))
	expect(0, "2 charges", operator+register+"pictures")
	expect(1, "would be refused", operator+"dploda submit run.yaml --wait --out again2")

	// Only the running cluster knows of the charges now.
	if err := os.RemoveAll(filepath.Join(home, "dploda")); err != nil {
		t.Fatal(err)
	}
	expect(1, byName, register+"pictures")
	expect(1, byName, "dploda run run.yaml --out again3")
	expect(1, byImages, renamed+"dploda run run.yaml --state second --out again")
}
