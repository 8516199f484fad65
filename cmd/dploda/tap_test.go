package main

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/dp/sampler"
	"github.com/dploda/dploda/internal/inputs/drawn"
	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/network/wire"
)

// tap is whoever runs the message bus: it sees every message as the bus does.
type tap struct {
	mu       sync.Mutex
	messages []byte // all of them, one after the other
	count    int
	released map[string]map[uint64]ledger.Hash // by phase and step
	twice    map[string]bool                   // phases of which a step was released with two states
}

// listen begins to hear a site's bus, with a coordinator's certificate.
func (s *site) listen() *tap {
	s.t.Helper()
	if code, _, stderr := run(s.t, "certs", "issue", s.folder, "--role", "coordinator", "--name", "tap"); code != 0 {
		s.t.Fatal(stderr)
	}
	id, err := certs.Load(filepath.Join(s.folder, "tap"))
	if err != nil {
		s.t.Fatal(err)
	}
	conn, err := bus.Credentials{URLs: []string{"tls://" + s.buses[0]}, Run: id.Cluster, Identity: id}.Dial("tap")
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(conn.Close)
	p := &tap{released: map[string]map[uint64]ledger.Hash{}, twice: map[string]bool{}}
	sub, err := conn.Subscribe(">", p.hear)
	if err == nil {
		err = sub.SetPendingLimits(-1, -1)
	}
	if err == nil {
		err = conn.Flush()
	}
	if err != nil {
		s.t.Fatal(err)
	}
	return p
}

func (p *tap) hear(m *nats.Msg) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.count++
	p.messages = append(append(p.messages, m.Subject...), m.Data...)
	decoded, err := wire.Decode(m.Data)
	if err != nil {
		return
	}
	part, ok := decoded.(*wire.Part)
	if !ok {
		return
	}
	if p.released[part.Phase] == nil {
		p.released[part.Phase] = map[uint64]ledger.Hash{}
	}
	if before, ok := p.released[part.Phase][part.Step]; ok && before != part.State {
		p.twice[part.Phase] = true
	}
	p.released[part.Phase][part.Step] = part.State
}

// TestTheBusSeesNothingPrivate: whoever runs the message bus of a true run sees no
// image, no sampled id, no key, in any byte of it; and of each step one state, which
// the ledger has charged and committed.
func TestTheBusSeesNothingPrivate(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1, 2, false)
	s.ready(1, 2)
	heard := s.listen()
	j := s.submitWith(longTiny(t, "1"), nil)
	var key []byte
	s.wait("the run's secret", func() bool {
		key, _ = os.ReadFile(filepath.Join(s.state("c1"), j.Job.String()+".key"))
		return len(key) == 32
	})
	s.complete(j)
	s.end()
	events, err := coordinator.ReadLedger(s.state("c1"))
	if err != nil {
		t.Fatal(err)
	}
	heard.mu.Lock()
	defer heard.mu.Unlock()
	var admit ledger.Admit
	var open ledger.Plan
	type step struct {
		phase string
		step  uint64
	}
	charges, states := map[string]uint64{}, map[step]ledger.Hash{}
	secrets := map[string][]byte{"the run's secret": key, "the run's secret in hex": []byte(hex.EncodeToString(key))}
	samples := 0
	for _, raw := range events {
		e, err := ledger.Decode(raw)
		if err != nil {
			t.Fatal(err)
		}
		switch e := e.(type) {
		case ledger.Admit:
			admit = e
		case ledger.Plan:
			open = e
			states[step{e.Phase, e.Step}] = e.State
			p := sampler.Plan{Run: e.Run, Mechanism: mechanismOf(admit, e.Phase), Step: e.Step, Nonce: e.Nonce}
			draws := sampler.DrawKey([32]byte(key), p)
			secrets[fmt.Sprint("the draw key of step ", e.Step, " of ", e.Phase)] = draws[:]
			ids := sampler.Coins([32]byte(key), p).Sample(300)
			const piece = 6                                                 // fewer small numbers stand together by accident
			for i := 0; i+piece <= len(ids) && e.Phase == "finetune"; i++ { // the mixture takes every image
				var little, big []byte
				for _, id := range ids[i : i+piece] {
					little, big = binary.LittleEndian.AppendUint32(little, id), binary.BigEndian.AppendUint32(big, id)
				}
				name := fmt.Sprint("a piece of the sample of step ", e.Step, " at ", i)
				secrets[name], secrets[name+" big-endian"] = little, big
				samples++
			}
		case ledger.Charge:
			charges[open.Phase]++
		case ledger.Commit:
			states[step{open.Phase, open.Step + 1}] = e.NewState
		}
	}
	images := drawn.Shapes(11, 300)
	for i := range images.Len() {
		piece := telling(images.Image(i))
		secrets[fmt.Sprint("image ", i)] = piece
		var floats []byte
		for _, p := range piece {
			floats = binary.LittleEndian.AppendUint32(floats, math.Float32bits(float32(p)/127.5-1))
		}
		secrets[fmt.Sprint("image in float32 ", i)] = floats
	}
	for phase, released := range heard.released {
		if _, private := charges[phase]; !private {
			continue // computed from what was released
		}
		if heard.twice[phase] {
			t.Errorf("a step of %s was released with two states", phase)
		}
		for k, state := range released {
			if states[step{phase, k}] != state || k > charges[phase] {
				t.Errorf("step %d of %s was released with %d charges, or with another state than the ledger's", k, phase, charges[phase])
			}
		}
	}
	if len(heard.released["finetune"]) < 40 || samples < 100 || heard.count < 500 {
		t.Fatalf("the tap heard %d messages, of %d releases; %d pieces of samples", heard.count, len(heard.released["finetune"]), samples)
	}
	if !newSearch(slices.Collect(maps.Values(secrets))).in(heard.messages) { // one pass for all
		return
	}
	for what, secret := range secrets {
		if bytes.Contains(heard.messages, secret) {
			t.Errorf("%s passes over the bus", what)
		}
	}
}

// telling is a piece of an image that is no accident anywhere else.
func telling(pixels []uint8) []uint8 {
	const size = 16
	for from := 0; from+size <= len(pixels); from++ {
		values := map[uint8]bool{}
		for _, p := range pixels[from : from+size] {
			values[p] = true
		}
		if len(values) >= 6 {
			return pixels[from : from+size]
		}
	}
	return pixels
}

func mechanismOf(a ledger.Admit, phase string) plan.Mechanism {
	for _, m := range a.Phases {
		if m.Phase == phase {
			return m
		}
	}
	return plan.Mechanism{}
}
