package wire

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"unicode/utf8"
)

// codec appends fields to b or, if reading, takes them off it. A message thus states its layout and
// its limits once, for both directions. Writing never changes a message.
//
// The first failure is remembered. After it, nothing more is read.
type codec struct {
	b       []byte
	reading bool
	err     error
}

func (c *codec) fail(field, format string, args ...any) {
	if c.err == nil {
		c.err = fmt.Errorf("%s: "+format, append([]any{field}, args...)...)
	}
	if c.reading {
		c.b = nil
	}
}

func (c *codec) take(field string, n int) []byte {
	if len(c.b) < n {
		c.fail(field, "truncated")
		return nil
	}
	v := c.b[:n:n]
	c.b = c.b[n:]
	return v
}

func (c *codec) fixed(field string, v []byte) {
	if c.reading {
		copy(v, c.take(field, len(v)))
	} else {
		c.b = append(c.b, v...)
	}
}

func (c *codec) uint8(field string, v *uint8) {
	if !c.reading {
		c.b = append(c.b, *v)
	} else if b := c.take(field, 1); b != nil {
		*v = b[0]
	}
}

func (c *codec) uint32(field string, v *uint32) {
	if !c.reading {
		c.b = binary.LittleEndian.AppendUint32(c.b, *v)
	} else if b := c.take(field, 4); b != nil {
		*v = binary.LittleEndian.Uint32(b)
	}
}

func (c *codec) uint64(field string, v *uint64) {
	if !c.reading {
		c.b = binary.LittleEndian.AppendUint64(c.b, *v)
	} else if b := c.take(field, 8); b != nil {
		*v = binary.LittleEndian.Uint64(b)
	}
}

func (c *codec) bool(field string, v *bool) {
	var n uint8
	if *v {
		n = 1
	}
	if c.uint8(field, &n); n > 1 {
		c.fail(field, "neither 0 nor 1")
	} else if c.reading {
		*v = n == 1
	}
}

// speed reads only finite numbers of 0 or more.
func (c *codec) speed(v *float64) {
	bits := math.Float64bits(*v)
	if c.uint64("speed", &bits); !c.reading {
		return
	}
	if *v = math.Float64frombits(bits); math.IsNaN(*v) || math.IsInf(*v, 0) || math.Signbit(*v) {
		c.fail("speed", "not a number of 0 or more")
	}
}

// tail is room for what follows the long field of a message, so that a part of a
// release is copied once: a length, a signature, a checksum and the like.
const tail = 128

func (c *codec) bytes(field string, v *[]byte, limit int) {
	n := uint32(min(uint64(len(*v)), math.MaxUint32))
	switch c.uint32(field, &n); {
	case uint64(n) > uint64(limit):
		c.fail(field, "%d bytes, more than %d", n, limit)
	case c.reading:
		*v = c.take(field, int(n))
	default:
		c.b = append(slices.Grow(c.b, len(*v)+tail), *v...)
	}
}

func (c *codec) string(field string, v *string, limit int) {
	b := []byte(*v)
	if c.bytes(field, &b, limit); c.reading {
		*v = string(b)
	}
}

func (c *codec) name(field string, v *string) {
	if c.string(field, v, MaxName); !ValidName(*v) {
		c.fail(field, "a name has 1 to %d letters, digits, '-' or '_'", MaxName)
	}
}

// address codes a HOST:PORT, or nothing.
func (c *codec) address(field string, v *string) {
	if c.string(field, v, MaxAddress); *v != "" && !ValidAddress(*v) {
		c.fail(field, "not a HOST:PORT of at most %d bytes", MaxAddress)
	}
}

// reason truncates what it writes: a reason for people must always get through.
func (c *codec) reason(v *string) {
	if !c.reading {
		v = new(clip(*v))
	}
	if c.string("reason", v, MaxText); !utf8.ValidString(*v) {
		c.fail("reason", "not text")
	}
}

// clip cuts s to MaxText bytes of valid UTF-8.
func clip(s string) string {
	if len(s) > MaxText {
		s = s[:MaxText]
		for !utf8.ValidString(s) && len(s) > MaxText-utf8.UTFMax {
			s = s[:len(s)-1]
		}
	}
	if !utf8.ValidString(s) {
		return "a reason that is not text"
	}
	return s
}

// ids codes a strictly ascending list.
func (c *codec) ids(v *[]uint32) {
	n := uint32(len(*v))
	switch c.uint32("ids", &n); {
	case n > MaxIDs:
		c.fail("ids", "%d, more than %d", n, MaxIDs)
	case c.reading && len(c.b) < 4*int(n):
		c.fail("ids", "truncated")
	case c.reading:
		*v = make([]uint32, n)
	}
	for i := range *v {
		if c.uint32("ids", &(*v)[i]); i > 0 && (*v)[i] <= (*v)[i-1] {
			c.fail("ids", "not strictly ascending")
			return
		}
	}
}
