// Package wire is every message between a coordinator and its workers, and the
// subjects they travel on.
//
// A control message is
//
//	magic "dplw" | version uint16 | type uint8 | zero uint8 | fields | CRC-32C
//
// with integers little-endian, byte strings preceded by their length as uint32.
// Numbers of a ring travel in chunks with a fixed header (chunk.go). Decoding
// is strict: a version that is not spoken here, a truncated, longer or altered message, a length
// beyond its limit or a value out of range is an error, never a panic, and no
// more memory is allocated than the message is long. Errors print lengths and
// kinds, never content: ids and sums are private.
package wire

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"net"
	"slices"
	"strconv"
)

// The versions of the protocol that this program reads. Messages are written in Oldest, so that
// coordinators and workers of several releases work together while they are replaced one by one.
// One that must say more takes the version that can, and goes to those alone who read it; and
// Oldest rises when no release that speaks it is in use.
const (
	Oldest  = 3
	Version = 3
)

// Limits of single messages.
const (
	MaxName       = 64        // bytes of a worker's, phase's or device kind's name
	MaxAddress    = 262       // bytes of a HOST:PORT
	MaxText       = 1 << 10   // bytes of a reason for people
	MaxJob        = 4 << 20   // bytes of a job description
	MaxRanks      = 1 << 10   // workers in a ring
	MaxIDs        = 1 << 20   // example ids of one worker in one step
	MaxDim        = 1 << 30   // coordinates of a vector
	MaxParameters = 4 << 30   // bytes of a release, over all its parts
	PartSize      = 128 << 10 // bytes of a part of a release
	MaxMessage    = 6 << 20   // bytes of any encoded message; the bus allows a little more
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

const (
	magic     = uint32(0x776c7064) // "dplw"
	preamble  = 8
	checksize = 4
)

type messageType uint8

// The numbers are the format; they never change meaning within a version.
const (
	typeHello messageType = 1 + iota
	typeJob
	typeReady
	typeAssign
	typeAbort
	typePart
	typeAck
	typeHeartbeat
	typeFailed
	typeLeave
	typeRefuse
	typeEnd
	typeSigned
	typeSealed
	typeWelcome
	typePrekey
	typeWork
	typeWorkAbort
	typeResult
	typeAssignSegments // only for workers whose Program knows it
	typeChallenge
	typeProof
	typeBusy
)

// Message is one of the control messages of this package.
type Message interface {
	messageType() messageType
	code(*codec)
}

// blanks makes an empty message of each kind.
var blanks = map[messageType]func() Message{
	typeHello:          func() Message { return new(Hello) },
	typeJob:            func() Message { return new(Job) },
	typeReady:          func() Message { return new(Ready) },
	typeAssign:         func() Message { return new(Assign) },
	typeAbort:          func() Message { return new(Abort) },
	typePart:           func() Message { return new(Part) },
	typeAck:            func() Message { return new(Ack) },
	typeHeartbeat:      func() Message { return new(Heartbeat) },
	typeFailed:         func() Message { return new(Failed) },
	typeLeave:          func() Message { return new(Leave) },
	typeRefuse:         func() Message { return new(Refuse) },
	typeEnd:            func() Message { return new(End) },
	typeSigned:         func() Message { return new(Signed) },
	typeSealed:         func() Message { return new(Sealed) },
	typeWelcome:        func() Message { return new(Welcome) },
	typePrekey:         func() Message { return new(Prekey) },
	typeWork:           func() Message { return new(Work) },
	typeWorkAbort:      func() Message { return new(WorkAbort) },
	typeResult:         func() Message { return new(Result) },
	typeAssignSegments: func() Message { return &Assign{Segments: 1} }, // not 0, so that code reads it
	typeChallenge:      func() Message { return new(Challenge) },
	typeProof:          func() Message { return new(Proof) },
	typeBusy:           func() Message { return new(Busy) },
}

// Encode returns m's one encoding, or an error that names the field which is
// beyond its limit.
func Encode(m Message) ([]byte, error) { return new(Encoder).Encode(m) }

// An Encoder reuses its buffer, so an encoding is valid until the next one.
type Encoder struct{ buffer []byte }

// Encode is like the function Encode.
func (e *Encoder) Encode(m Message) ([]byte, error) {
	b := binary.LittleEndian.AppendUint32(slices.Grow(e.buffer[:0], 256), magic)
	b = binary.LittleEndian.AppendUint16(b, Oldest)
	c := &codec{b: append(b, uint8(m.messageType()), 0)}
	m.code(c)
	b = binary.LittleEndian.AppendUint32(c.b, crc32.Checksum(c.b, castagnoli))
	if len(b) > MaxMessage {
		c.fail("message", "%d bytes, more than %d", len(b), MaxMessage)
	}
	if c.err != nil {
		return nil, c.err
	}
	e.buffer = b
	return b, nil
}

// Decode reads one message. Byte strings of the result point into b.
func Decode(b []byte) (Message, error) {
	if len(b) < preamble+checksize || len(b) > MaxMessage {
		return nil, fmt.Errorf("a message of %d bytes is not one of dploda's", len(b))
	}
	if binary.LittleEndian.Uint32(b) != magic {
		return nil, errors.New("a message does not begin as dploda's do")
	}
	if err := checkVersion(binary.LittleEndian.Uint16(b[4:])); err != nil {
		return nil, err
	}
	body := b[:len(b)-checksize]
	if crc32.Checksum(body, castagnoli) != binary.LittleEndian.Uint32(b[len(body):]) {
		return nil, errors.New("a message was damaged on its way: its checksum is wrong")
	}
	blank := blanks[messageType(b[6])]
	if blank == nil || b[7] != 0 {
		return nil, fmt.Errorf("a message of unknown kind %d", b[6])
	}
	m, c := blank(), &codec{b: body[preamble:], reading: true}
	m.code(c)
	if len(c.b) != 0 {
		c.fail("end", "%d bytes too many", len(c.b))
	}
	if c.err != nil {
		return nil, fmt.Errorf("a message of kind %d: %w", b[6], c.err)
	}
	return m, nil
}

// ValidName reports whether s can name a worker, a phase or a run: 1 to MaxName
// letters, digits, '-' or '_', so that it is one token of a subject.
func ValidName(s string) bool {
	for _, c := range []byte(s) {
		if !('a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || c == '-' || c == '_') {
			return false
		}
	}
	return 1 <= len(s) && len(s) <= MaxName
}

// ValidAddress reports whether s is a HOST:PORT that others can dial: a host that
// is not empty, of printable ASCII without spaces, and a port from 1 to 65535.
func ValidAddress(s string) bool {
	for _, c := range []byte(s) {
		if c <= ' ' || c > '~' {
			return false
		}
	}
	host, port, err := net.SplitHostPort(s)
	n, bad := strconv.ParseUint(port, 10, 16)
	return err == nil && bad == nil && host != "" && n > 0 && len(s) <= MaxAddress
}
