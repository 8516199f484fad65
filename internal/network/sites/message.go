package sites

import (
	"crypto/ed25519"
	"encoding/binary"
	"errors"
	"math"
)

// Limits of a round.
const (
	// MaxDim bounds the coordinates of a vector.
	MaxDim = 1 << 24
	// chunkWords is small so that the total comes down while the vectors still go up.
	chunkWords = 8 << 10
	// window is how many chunks are sent before an answer is awaited.
	window = 32
	// maxSites is what a bit set of 64 holds.
	maxSites = 64
	// maxNotices is more than the phases of a run.
	maxNotices = 65
)

// messageVersion is the first byte of a message.
const messageVersion = 2

// A message is its version, a kind, a header of fixed size and what that announces. Those of sites
// end with a signature.
const (
	kindChunk byte = 1 + iota
	kindPoll
	kindStatus
	kindNotice
	kindStanding
)

// A chunk is a piece of a site's masked vector, or of their total.
type chunk struct {
	chunkHeader
	words []int32
}

type chunkHeader struct {
	Round Round
	Size  uint32 // of the whole vector, in words
	Index uint16
}

func chunks(size int) int { return (size + chunkWords - 1) / chunkWords }

func chunkOf(r Round, vector []int32, index int) chunk {
	return chunk{chunkHeader{r, uint32(len(vector)), uint16(index)}, vector[index*chunkWords : min(len(vector), (index+1)*chunkWords)]}
}

// A poll asks the relay for a status.
type poll struct {
	pollHeader
	keys    [][32]byte // of the roster, if the relay has asked
	notices []notice
}

type pollHeader struct {
	Seq      uint64
	Run      [16]byte
	Standing signedStanding
	Waiting  bool // for the total of Round; else the site only asks how the others stand
	Round    Round
	Fetch    bool // the total's chunks, From on
	From     uint16
}

// A status answers a poll. It follows all that the relay has sent before, and counts all that came before the poll.
type status struct {
	statusHeader
	notices   []notice         // withdrawals, and the ends of the phase by sites that are Missing
	standings []signedStanding // the highest of each site, where it may matter
}

type statusHeader struct {
	Seq     uint64
	Refusal refusal
	Ready   uint16 // chunks of the total
	Missing Set    // the sites whose vectors are not whole
	Differ  Set    // those that are at the same step in another state or attempt
	Behind  Set    // those whose latest standing shows a rollback
	Need    Round  // the site's own, or else the earliest in which another waits for it
	Have    uint16 // chunks of its vector there
}

type refusal uint8

const (
	accepted refusal = iota
	unknownSession
	malformed
	full
)

// A notice is a site's word that it sends no vector at a position, so that its phase ends there.
type notice struct {
	Site      uint8
	At        Position
	Signature [ed25519.SignatureSize]byte
}

// everywhere is the position of a withdrawal.
var everywhere = Position{math.MaxUint8, math.MaxUint32}

func (m *Member) notice(at Position) notice {
	return notice{uint8(m.self), at, [ed25519.SignatureSize]byte(m.sign(noticeBody(at)))}
}

func noticeBody(at Position) []byte { return appendFixed([]byte{withdrawalVersion, kindNotice}, at) }

func (n notice) valid(session string, keys [][32]byte) bool {
	return verify(session, keys, int(n.Site), noticeBody(n.At), n.Signature[:])
}

func header(kind byte, h any) []byte { return appendFixed([]byte{messageVersion, kind}, h) }

func appendFixed(b []byte, v any) []byte {
	b, err := binary.Append(b, binary.LittleEndian, v)
	if err != nil {
		panic(err) // all have a fixed size
	}
	return b
}

func appendWords(b []byte, words []int32) []byte { return appendFixed(b, words) }

func appendList[T any](b []byte, list []T) []byte {
	return appendFixed(append(b, byte(len(list))), list)
}

func (c chunk) encode() []byte { return appendWords(header(kindChunk, c.chunkHeader), c.words) }

func (s status) encode() []byte {
	return appendList(appendList(header(kindStatus, s.statusHeader), s.notices), s.standings)
}

func (p poll) encode() []byte {
	return appendList(appendList(header(kindPoll, p.pollHeader), p.keys), p.notices)
}

var (
	errVersion   = errors.New("another version of the protocol")
	errMalformed = errors.New("a malformed or oversized message")
)

// decode returns a chunk, a poll or a status.
func decode(b []byte) (message any, _ error) {
	if len(b) < 2 {
		return nil, errMalformed
	}
	if p, ok := decodeWithdrawal(b); ok {
		return p, nil
	}
	if b[0] != messageVersion {
		return nil, errVersion
	}
	d := decoder{b: b[2:]}
	switch b[1] {
	case kindChunk:
		var c chunk
		d.read(&c.chunkHeader)
		if c.Size < MACWords || c.Size > MaxDim+MACWords || int(c.Index) >= chunks(int(c.Size)) {
			return nil, errMalformed
		}
		c.words = make([]int32, min(chunkWords, int(c.Size)-int(c.Index)*chunkWords))
		d.read(c.words)
		message = c
	case kindPoll:
		var p poll
		d.read(&p.pollHeader)
		p.keys, p.notices = readList[[32]byte](&d, maxSites), readList[notice](&d, maxNotices)
		message = p
	case kindStatus:
		var s status
		d.read(&s.statusHeader)
		s.notices = readList[notice](&d, maxSites)
		s.standings = readList[signedStanding](&d, maxSites)
		message = s
	}
	if message == nil || d.failed || len(d.b) > 0 {
		return nil, errMalformed
	}
	return message, nil
}

type decoder struct {
	b      []byte
	failed bool
}

func (d *decoder) read(v any) {
	n, err := binary.Decode(d.b, binary.LittleEndian, v)
	d.b, d.failed = d.b[n:], d.failed || err != nil
}

func readList[T any](d *decoder, most uint8) []T {
	var n uint8
	if d.read(&n); n > most {
		d.failed = true
		return nil
	}
	list := make([]T, n)
	d.read(list)
	return list
}
