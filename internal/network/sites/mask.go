package sites

import (
	"cmp"
	"crypto/aes"
	"crypto/cipher"
	"crypto/subtle"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// The MAC is a count sketch under a secret hash: in each row, every coordinate is added to one
// bucket. Another vector has the same row with probability at most 1/macBuckets.
const (
	macRows, macBuckets = 16, 16
	// MACWords is by how much a masked vector is longer.
	MACWords = macRows * macBuckets
)

// Mask returns a vector and its MAC under the masks of a round.
func (m *Member) Mask(r Round, vector []int32) []int32 {
	masked := slices.Concat(vector, m.mac(r, vector))
	for other := range m.pairs {
		m.AddPairMask(masked, r, other)
	}
	if m.self == r.senders(len(m.pairs)).first() { // hides total and MAC from the relay
		addStream(masked, 1, keystream(m.group, "pad", r, 4*len(masked)))
	}
	return masked
}

// Bind adds the masks of r.Attempt to a share that was masked and stored before its attempt was known.
func (m *Member) Bind(r Round, masked []int32) []int32 {
	bound := slices.Clone(masked)
	for other := range m.pairs {
		m.addPairStream(bound, attemptPurpose(r), r, other)
	}
	return bound
}

// AddPairMask adds this site's half of the masks that it shares with another one. Added to that
// site's masked vector, it removes the other half: the audit does so.
func (m *Member) AddPairMask(masked []int32, r Round, other int) {
	m.addPairStream(masked, "mask", r, other)
	if r.Attempt != [32]byte{} {
		m.addPairStream(masked, attemptPurpose(r), r, other)
	}
}

func attemptPurpose(r Round) string { return fmt.Sprintf("attempt %x", r.Attempt) }

func (m *Member) addPairStream(masked []int32, purpose string, r Round, other int) {
	if other != m.self && r.senders(len(m.pairs)).has(other) {
		addStream(masked, int32(cmp.Compare(other, m.self)), keystream(m.pairs[other], purpose, r, 4*len(masked)))
	}
}

var errFalseTotal = errors.New("the relay's total is not the sum of all sites' vectors")

// Unmask returns the sum of the vectors, given that of the masked ones. A relay without the group
// key makes it accept another sum with probability at most 2⁻⁶⁴.
func (m *Member) Unmask(r Round, total []int32) ([]int32, error) {
	total = slices.Clone(total)
	addStream(total, -1, keystream(m.group, "pad", r, 4*len(total)))
	sum, mac := total[:len(total)-MACWords], total[len(total)-MACWords:]
	if subtle.ConstantTimeCompare(appendWords(nil, mac), appendWords(nil, m.mac(r, sum))) != 1 {
		return nil, errFalseTotal
	}
	return sum, nil
}

func (m *Member) mac(r Round, vector []int32) []int32 {
	var sketch [MACWords]int32
	hashes := keystream(m.group, "mac", r, 8*len(vector))
	for i, v := range vector {
		h := binary.LittleEndian.Uint64(hashes[8*i:])
		for row := range uint64(macRows) {
			sketch[row*macBuckets+h%macBuckets] += v
			h /= macBuckets
		}
	}
	return sketch[:]
}

// keystream is AES-256 in counter mode, under a key of its own for each purpose and round.
func keystream(secret [32]byte, purpose string, r Round, size int) []byte {
	info := fmt.Sprintf("%s %d %d %x %d", purpose, r.Phase, r.Step, r.State, size)
	if r.Without != 0 || r.Stage != stageShares {
		info += fmt.Sprintf(" %x %d %d", r.Without, r.Stage, r.From)
	}
	key := derive(secret[:], info)
	block, _ := aes.NewCipher(key[:]) // the key has 32 bytes
	stream := make([]byte, size)
	cipher.NewCTR(block, make([]byte, aes.BlockSize)).XORKeyStream(stream, stream)
	return stream
}

// addStream adds modulo 2³², and wipes the stream.
func addStream(to []int32, sign int32, stream []byte) {
	for i := range to {
		to[i] += sign * int32(binary.LittleEndian.Uint32(stream[4*i:]))
	}
	clear(stream)
}
