package statedir

import (
	"errors"
	"slices"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/persons"
	"github.com/dploda/dploda/internal/system/disk"
)

// ErrTagsElsewhere says that this machine does not know which units a ledger's runs have read.
var ErrTagsElsewhere = errors.New("this machine does not have the tags of the data domain's images: " +
	"give the command on a coordinator's machine, or name the ledger's folder with --state")

// Known is a ledger's register of persons, with the store that has the key of its tags.
type Known struct {
	persons.Register
	Store *tags.Store
}

// ReadRegister reads the register of a ledger from its state folder or, if that is "", from whichever folder on this
// machine has its tags. It writes nothing.
func ReadRegister(view ledger.View, state string) (*Known, error) {
	var versions []ledger.VersionID
	for _, d := range view.Domains {
		versions = append(versions, d.Versions...)
	}
	folders := []string{state}
	if state == "" {
		folders = localFolders()
	}
	for _, dir := range folders {
		here := tags.Versions(dir)
		lacks := slices.ContainsFunc(versions, func(v ledger.VersionID) bool { return !slices.Contains(here, [16]byte(v)) })
		if lacks || state == "" && (here != nil && versions == nil || !disk.Exists(dir, siteKeyFile)) {
			continue
		}
		store, err := tags.Open(dir, max(1, len(versions)))
		if err != nil {
			return nil, err
		}
		register, err := persons.Read(view, dir, store.Peek)
		if err != nil {
			return nil, err
		}
		return &Known{register, store}, nil
	}
	return nil, ErrTagsElsewhere
}

// ReadOwnRegister is ReadRegister for the ledger in a state folder that no process uses.
func ReadOwnRegister(state string) (*Known, error) {
	events, err := ReadLedger(state)
	if err != nil {
		return nil, err
	}
	view, err := ledger.Verify(events)
	if err != nil {
		return nil, err
	}
	return ReadRegister(view, state)
}
