package sites

import (
	"crypto/ed25519"
	"strconv"
	"strings"
)

// A Transcript is what a curious relay keeps of one run: the masked shares, by position and site.
// It is for the audit, and checks no signature.
type Transcript map[Position]map[int]*Sent

// Sent is a site's masked vector, with its MAC.
type Sent struct {
	Round  Round
	Masked []int32
}

// Record takes a message that the relay has received.
func (t Transcript) Record(m Message) {
	site, err := strconv.Atoi(m.Subject[strings.LastIndexByte(m.Subject, '.')+1:])
	message, _ := decode(m.Data[:max(0, len(m.Data)-ed25519.SignatureSize)])
	c, ok := message.(chunk)
	if err != nil || !ok || c.Round.public() {
		return
	}
	if t[c.Round.Position] == nil {
		t[c.Round.Position] = map[int]*Sent{}
	}
	sent := t[c.Round.Position]
	if sent[site] == nil || len(sent[site].Masked) != int(c.Size) {
		sent[site] = &Sent{c.Round, make([]int32, c.Size)}
	}
	copy(sent[site].Masked[int(c.Index)*chunkWords:], c.words)
}
