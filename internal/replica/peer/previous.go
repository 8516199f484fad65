package peer

import (
	"fmt"
	"io"
	"slices"
)

// The previous release lists features in its handshake, where this one gives a number. This file
// lets the two work together during an upgrade. The next release needs none of it.
const (
	previousRaftProtocol = "dploda-raft/2"
	// previousFeature is one that the previous release lists, and none before it.
	previousFeature = "a run of several sites"
)

type featureHandshake struct {
	Version string   `json:"version"`
	Knows   []string `json:"knows"`
	Needs   []string `json:"needs"`
}

// exchangeWithPrevious waits for the other's list and returns it as its own, since this program reads
// all that an earlier one writes. That side sends without waiting.
func exchangeWithPrevious(conn io.ReadWriter, self Handshake) (Handshake, error) {
	var theirs featureHandshake
	if err := readFrame(conn, &theirs); err != nil {
		return Handshake{}, err
	}
	other := Handshake{Version: theirs.Version, Requires: 1}
	if slices.Contains(theirs.Knows, previousFeature) {
		other.Reads = 1
	}
	ours := featureHandshake{Version: self.Version, Knows: theirs.Knows}
	if other.Reads < self.Requires { // so that its log, too, says which one to upgrade
		ours.Needs = []string{fmt.Sprintf("version %d of the cluster's log", self.Requires)}
	}
	return other, writeFrame(conn, ours)
}
