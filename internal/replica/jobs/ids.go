package jobs

import (
	"encoding/hex"
	"fmt"
)

// ID is 16 random bytes: of an entry, a job, or a run in the ledger.
type ID [16]byte

// Hash is a SHA-256 hash.
type Hash [32]byte

func (id ID) String() string  { return hex.EncodeToString(id[:]) }
func (h Hash) String() string { return hex.EncodeToString(h[:]) }

// Short is the beginning of the id, by which people call a job.
func (id ID) Short() string { return id.String()[:shortID] }

const shortID = 8

// MarshalText writes hexadecimal digits.
func (id ID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// MarshalText writes hexadecimal digits.
func (h Hash) MarshalText() ([]byte, error) { return []byte(h.String()), nil }

// UnmarshalText reads what MarshalText wrote and nothing else.
func (id *ID) UnmarshalText(b []byte) error { return fromHex(id[:], b) }

// UnmarshalText reads what MarshalText wrote and nothing else.
func (h *Hash) UnmarshalText(b []byte) error { return fromHex(h[:], b) }

func fromHex(to, b []byte) error {
	if len(b) != 2*len(to) {
		return fmt.Errorf("%d hexadecimal digits are expected, not %d", 2*len(to), len(b))
	}
	if _, err := hex.Decode(to, b); err != nil || hex.EncodeToString(to) != string(b) {
		return fmt.Errorf("%q are not hexadecimal digits in small letters", b)
	}
	return nil
}
