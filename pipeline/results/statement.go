package results

import (
	"path/filepath"

	"github.com/dploda/dploda/internal/format/jsonfile"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/pipeline/privacy"
)

// The files of a run's privacy statement, for programs and for people.
const (
	StatementFile     = "privacy.json"
	StatementTextFile = "PRIVACY.md"
)

// maxStatementBytes bounds a privacy.json that is read; a domain of many runs has some kB.
const maxStatementBytes = 1 << 24

// ReadStatement reads the statement in a folder that a run hands out.
func ReadStatement(share string) (*privacy.Statement, error) {
	path := filepath.Join(share, StatementFile)
	content, err := disk.ReadAtMost(path, maxStatementBytes)
	if err != nil {
		return nil, err
	}
	var s privacy.Statement
	if err := jsonfile.DecodeFormat(path, content, privacy.Format, &s); err != nil {
		return nil, err
	}
	return &s, nil
}
