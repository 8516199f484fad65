package privacy

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/jsonfile"
	"github.com/dploda/dploda/internal/format/sums"
	"github.com/dploda/dploda/internal/testkit/domaintest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func list(t *testing.T, folder string) sums.List {
	t.Helper()
	l := sums.List{}
	must(t, errors.Join(l.AddAll(folder), l.Write(folder)))
	return l
}

func TestWhatIsVerifiedIsWhatIsHandedOut(t *testing.T) {
	t.Parallel()
	path, m, s := statedLedger(t)
	whole, early := filepath.Dir(path), ledger.Export(m.Events())
	s.FileList = NewFileList(true)
	must(t, errors.Join(jsonfile.Write(path, s), os.Mkdir(filepath.Join(whole, "images"), 0o700)))
	for _, name := range []string{"report.html", "images/é.png"} {
		save(t, whole, name, []byte(name), nil)
	}
	must(t, domain.Try(m, ledger.Publish{Run: domaintest.Run, Prev: m.Head(), List: list(t, whole).Hash()}))
	export := save(t, t.TempDir(), LedgerFile, ledger.Export(m.Events()), nil)

	add := func(name, content string) func(string) {
		return func(share string) { save(t, share, name, []byte(content), nil) }
	}
	remove := func(names ...string) func(string) {
		return func(share string) {
			for _, name := range names {
				must(t, os.RemoveAll(filepath.Join(share, name)))
			}
		}
	}
	rewritten := func(change func(string)) func(string) {
		return func(share string) { change(share); list(t, share) }
	}
	all := func(changes ...func(string)) func(string) {
		return func(share string) {
			for _, change := range changes {
				change(share)
			}
		}
	}
	undeclare := func(share string) {
		edited := *s
		edited.FileList = nil
		must(t, jsonfile.Write(filepath.Join(share, statementFile), &edited))
	}
	ofThisRun := `{"run_id": "` + s.RunID + `"}`
	for _, c := range []struct {
		change            func(share string)
		says              string
		withLedger, alone bool // whether it passes
	}{
		{remove(), "as the ledger has it", true, true},
		{add("images/real.png", "x"), "extra: images/real.png", false, false},
		{add(".hidden", "x"), "extra: .hidden", false, false},
		{add("images/"+sums.File, "x"), "extra: images/" + sums.File, false, false},
		{add("report.html", "x"), "changed: report.html", false, false},
		{remove("images"), "missing: images/é.png", false, false},
		{func(share string) { remove("images/é.png")(share); add("images/e\u0301.png", "images/é.png")(share) }, "", true, true},
		{remove(sums.File), sums.File + " is missing", false, false},
		{rewritten(add("real.png", "x")), "NOT SO  " + sums.File, false, true},
		{rewritten(remove("report.html")), "NOT SO  " + sums.File, false, true},
		{remove(sums.File, "images", "report.html"), "is not beside the statement", true, false},
		{rewritten(all(remove("report.html"), add("sample.json", ofThisRun))), "the command sample made", true, true},
		{rewritten(all(remove("report.html"), add("sample.json", `{"run_id": "00"}`))), "NOT SO  " + sums.File, false, true},
		{rewritten(add("sample.json", ofThisRun)), "NOT SO  " + sums.File, false, true},
		{rewritten(all(remove("report.html", "images"), add("model_index.json", ""))), "the command export made", true, true},
		{rewritten(all(remove("report.html"), add("model_index.json", ""))), "NOT SO  " + sums.File, false, true},
		{rewritten(all(remove("report.html", "images"), add("real.png", "x"))), "NOT SO  " + sums.File, false, true},
		{rewritten(undeclare), "NOT SO  " + sums.File, false, true},
		{all(undeclare, remove(sums.File)), sums.File + " is missing", false, false},
		{add(LedgerFile, string(ledger.Export(m.Events()))), "", true, true},
		{add("x.export", "a real image"), "extra: x.export", false, false},
		{add(".dploda-base", "hf:google/ddpm-cifar10-32"), "", true, true},
		{add(".dploda-base", "a real image"), "extra: .dploda-base", false, false},
	} {
		share := filepath.Join(t.TempDir(), "share")
		must(t, os.CopyFS(share, os.DirFS(whole)))
		c.change(share)
		v, err := VerifyAny(filepath.Join(share, statementFile), []string{export})
		if v == nil || (err == nil) != c.withLedger || !strings.Contains(v.Text(), c.says) || v.LaterEntries != 0 {
			t.Fatalf("want %q: %+v, %v", c.says, v, err)
		}
		if _, err := VerifyAny(share, nil); (err == nil) != c.alone {
			t.Errorf("%q without a ledger: %v", c.says, err)
		}
	}
	// A statement may lie among a reviewer's own files, but a folder that is named must hold nothing else.
	remove(sums.File, "images", "report.html")(whole)
	_, err := VerifyAny(whole, []string{export})
	must(t, err)
	add("real.png", "x")(whole)
	_, err = VerifyAny(path, []string{export})
	must(t, err)
	if _, err := VerifyAny(whole, []string{export}); !errors.Is(err, ErrNotVerified) {
		t.Errorf("a folder with an image and no list: %v", err)
	}
	list(t, whole)
	if v, err := Verify(path, save(t, t.TempDir(), LedgerFile, early, nil)); err == nil || !strings.Contains(v.Text(), "export it again") {
		t.Errorf("with a ledger that lacks the list: %+v, %v", v, err)
	}
}

func TestAnEarlierShareSaysWhatWasNotChecked(t *testing.T) {
	t.Parallel()
	path, _, _ := statedLedger(t)
	save(t, filepath.Dir(path), "report.html", nil, nil)
	if v, err := VerifyAny(path, nil); err != nil || !strings.Contains(v.Text(), "any added file (an earlier release listed no files)") {
		t.Errorf("%+v, %v", v, err)
	}
}

func TestACombinedStatementVerifiesInOneCommand(t *testing.T) {
	t.Parallel()
	pool := t.TempDir()
	var statements []*Statement
	var ledgers []string
	for _, n := range []string{"1", "2"} { // each run has a ledger of its own
		m, id := privateLedger(t, n[0])
		s, err := NewStatement(m.View(), id)
		own := filepath.Join(pool, "shares", n)
		must(t, errors.Join(err, os.MkdirAll(own, 0o700), jsonfile.Write(filepath.Join(own, statementFile), s)))
		statements, ledgers = append(statements, s), append(ledgers, save(t, t.TempDir(), LedgerFile, ledger.Export(m.Events()), nil))
	}
	c, err := Combine(statements)
	must(t, err)
	verify := func(ledgers ...string) error {
		must(t, jsonfile.Write(filepath.Join(pool, statementFile), c))
		list(t, pool)
		_, err := VerifyAny(filepath.Join(pool, statementFile), ledgers)
		return err
	}
	must(t, verify(ledgers[1], ledgers[0]))
	if err := verify(ledgers[0]); err == nil || !strings.Contains(err.Error(), "once for each ledger") {
		t.Errorf("with one of two ledgers: %v", err)
	}
	save(t, pool, "real.png", nil, nil)
	if _, err := VerifyAny(pool, ledgers); !errors.Is(err, ErrNotVerified) {
		t.Errorf("with an extra file: %v", err)
	}
	c.Epsilon = c.IfDisjoint.Epsilon
	if err := verify(ledgers...); !errors.Is(err, ErrNotVerified) {
		t.Errorf("with the ε of one run: %v", err)
	}
	statements[1].EpsilonGranted /= 2
	must(t, jsonfile.Write(filepath.Join(pool, "shares", "2", statementFile), statements[1]))
	if c, err = Combine(statements); err != nil || !errors.Is(verify(ledgers...), ErrNotVerified) {
		t.Errorf("a false statement of one run passes (%v)", err)
	}
}
