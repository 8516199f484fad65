package encoder

import (
	_ "embed"
	"sync"
)

// Stored models name this encoder by its hash, so these bytes never change.
//
//go:embed edges.safetensors
var shippedFile []byte

var shipped = sync.OnceValues(func() (*Encoder, error) { return Parse(shippedFile) })

// Shipped is the encoder of grey images whose base brings none: Edges at 28 pixels, whitened on
// drawn silhouettes.
func Shipped() (*Encoder, error) { return shipped() }
