package privacy

import (
	"encoding/json"
	"os"
	"path/filepath"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/sums"
	"github.com/dploda/dploda/internal/system/disk"
)

// VerifyAny verifies the statement of a run, of a comparison or of several runs, each against the ledger that it
// names. path may also be the statement's folder: then, without a ledger, only the files are checked.
func VerifyAny(path string, ledgers []string) (*Verification, error) {
	info, err := os.Stat(path)
	if err != nil || !info.IsDir() {
		return verifyStatement(path, ledgers)
	}
	statement := filepath.Join(path, statementFile)
	_, noLedger := findExport(statement)
	if len(ledgers) == 0 && (noLedger != nil || !disk.Exists(statement)) {
		return verifyFiles(path)
	}
	if !disk.Exists(statement) && innerShare(path) != "" {
		return nil, errNoList(path)
	}
	v, err := verifyStatement(statement, ledgers)
	if err == nil && v.alone {
		return v, v.requireAlone(path)
	}
	return v, err
}

// NamesFolder reports whether a file is one by which people name its folder when they want that verified.
func NamesFolder(path string) bool {
	return filepath.Base(path) == sums.File || filepath.Base(path) == statementTextFile
}

func verifyStatement(path string, ledgers []string) (*Verification, error) {
	switch {
	case isCombined(path):
		return verifyCombined(path, ledgers)
	case IsComparison(path):
		return VerifyComparison(path, ledgerOf(path, ledgers))
	}
	return Verify(path, ledgerOf(path, ledgers))
}

const (
	statementFile     = "privacy.json"
	statementTextFile = "PRIVACY.md"
)

// ledgerOf returns the longest of the ledgers that lead through a statement's last entry. If none does, verifying with
// the first says so.
func ledgerOf(statement string, ledgers []string) (found string) {
	var s Statement
	peek(statement, &s)
	longest := 0
	for i, path := range ledgers {
		events, _ := ReadLedger(path)
		if i == 0 {
			found = path
		}
		if len(events) > longest && hasEntry(events, s.LedgerEntries, s.LedgerHead) {
			found, longest = path, len(events)
		}
	}
	return found
}

// hasEntry reports whether a ledger's entry number n, from 1, has this hash.
func hasEntry(events [][]byte, n int, hash string) bool {
	return n >= 1 && n <= len(events) && ledger.HashOf(events[n-1]).String() == hash
}

// peek reads what it can of a statement. Whoever verifies it says what is wrong with it.
func peek(path string, v any) {
	content, _ := disk.ReadAtMost(path, maxStatementBytes)
	_ = json.Unmarshal(content, v)
}
