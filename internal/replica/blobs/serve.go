package blobs

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"net/http"
	"time"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica/peer"
	"github.com/dploda/dploda/internal/system/disk"
)

// maxTransfers bounds the memory of files that come in at once.
const maxTransfers = 8

// Handler answers other replicas below /replica/.
func (n *Node) Handler() http.Handler {
	transfers := make(chan struct{}, maxTransfers)
	mux := http.NewServeMux()
	handle := func(pattern string, limit int64, answer func(http.ResponseWriter, *call) error) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			if pattern != "POST "+findURL { // which nothing may delay
				select {
				case transfers <- struct{}{}:
					defer func() { <-transfers }()
				default:
					fail(w, errBusy)
					return
				}
			}
			c, err := readCall(w, r, limit)
			if err == nil {
				ctx, cancel := context.WithTimeout(n.ctx, timeFor(int64(len(c.body))))
				defer cancel()
				c.ctx = ctx
				err = answer(w, c)
			}
			if err != nil {
				fail(w, err)
			}
		})
	}
	handle("POST "+blobURL, MaxBlob, n.takeBlob)
	handle("GET "+blobURL, 0, n.giveBlob)
	handle("POST "+findURL, 0, n.findHere)
	handle("POST "+privateURL, maxPrivate, n.takePrivate)
	handle("GET "+privateURL, 0, n.givePrivate)
	handle("POST "+publicURL, MaxPublic, n.takePublic)
	handle("GET "+publicURL, 0, n.givePublic)
	handle("POST "+holdURL, maxHold, n.hold)
	return peer.Require(mux, certs.Coordinator)
}

// call is a request whose fields are checked and whose body is read.
type call struct {
	*http.Request
	ctx            context.Context // of the answer; it outlives the caller
	from           string
	path           string
	term, sequence uint64
	body           []byte
}

var (
	errBusy   = errors.New("this replica is busy with other files")
	errLength = errors.New("the request says no length of its body or one that is not allowed")
)

func readCall(w http.ResponseWriter, r *http.Request, limit int64) (*call, error) {
	c := &call{Request: r, path: r.URL.Query().Get("path")}
	who, _ := peer.From(r)
	c.from = who.Name
	var err error
	if c.term, err = parseNumber(r, termHeader); err != nil {
		return nil, err
	}
	if c.sequence, err = parseNumber(r, sequenceHeader); err != nil {
		return nil, err
	}
	if err := validPath(c.path); err != nil {
		return nil, err
	}
	if r.ContentLength < 0 || r.ContentLength > limit {
		return nil, errLength
	}
	control, deadline := http.NewResponseController(w), time.Now().Add(timeFor(r.ContentLength))
	if err := errors.Join(control.SetReadDeadline(deadline), control.SetWriteDeadline(deadline.Add(timeFor(MaxBlob)))); err != nil {
		return nil, err
	}
	// Beyond a step's usual size, memory grows with what arrives and not with what is announced.
	// The body's end is aligned, since a sum's file ends with numbers that are then read in place.
	pad := -r.ContentLength & 3
	body := bytes.NewBuffer(make([]byte, pad, pad+min(r.ContentLength, maxQueuedBytes)+bytes.MinRead)[pad:])
	if _, err := io.CopyN(body, r.Body, r.ContentLength); err != nil {
		return nil, errors.New("the request was cut off")
	}
	c.body = body.Bytes()
	return c, nil
}

// fail answers with the sentence.
func fail(w http.ResponseWriter, err error) {
	status := http.StatusBadRequest
	switch {
	case errors.Is(err, ErrDeposed):
		status = http.StatusConflict
	case errors.Is(err, ErrNotFound):
		status = http.StatusNotFound
	case errors.Is(err, errBusy):
		status = http.StatusServiceUnavailable
	case disk.IsFull(err):
		status = http.StatusInsufficientStorage
	}
	http.Error(w, err.Error(), status)
}

func (n *Node) takeBlob(w http.ResponseWriter, c *call) error {
	ref, err := parseRef(c.Request)
	if err != nil {
		return err
	}
	if c.Header.Get(checksumHeader) != checksum(c.body) && sha256.Sum256(c.body) != ref.Hash {
		return checkpoint.ErrDamaged
	}
	sections, err := checkpoint.Decode(c.body)
	if err != nil {
		return err
	}
	store, err := n.Store(c.path)
	if err != nil {
		return err
	}
	err = n.fence.do(c.term, c.from, func() error { return store.PutEncoded(ref, c.body) })
	if err != nil {
		return err
	}
	n.arriving.Lock()
	defer n.arriving.Unlock()
	answer, err := n.o.Arrived(c.ctx, Arrival{Path: c.path, Ref: ref, Sections: sections})
	if err != nil {
		return err
	}
	if len(answer) > maxAnswer {
		return errors.New("the answer is too long")
	}
	_, _ = w.Write(answer) // who asked may be gone
	return nil
}

// decode checks the bytes of a blob against its name.
func decode(b []byte, ref checkpoint.Ref) ([]checkpoint.Section, error) {
	if sha256.Sum256(b) != ref.Hash {
		return nil, checkpoint.ErrDamaged
	}
	return checkpoint.Decode(b)
}

func (n *Node) giveBlob(w http.ResponseWriter, c *call) error {
	ref, err := parseRef(c.Request)
	if err != nil {
		return err
	}
	store, err := n.Store(c.path)
	if err != nil {
		return err
	}
	sections, err := store.Get(ref)
	if err != nil {
		return ErrNotFound // or damaged here: others may have it whole
	}
	return give(w, sections)
}

func give(w http.ResponseWriter, sections []checkpoint.Section) error {
	b, err := checkpoint.Encode(sections)
	if err != nil {
		return err
	}
	_, _ = w.Write(b)
	return nil
}

func (n *Node) findHere(w http.ResponseWriter, c *call) error {
	_, sections, err := n.find(c.term, c.from, c.path, c.URL.Query().Get("label"))
	if err != nil {
		return err
	}
	return give(w, sections)
}

// find looks for a whole file with this label on this replica, which from now on
// takes none of a lower term.
func (n *Node) find(term uint64, leader, path, label string) (ref checkpoint.Ref, sections []checkpoint.Section, err error) {
	store, err := n.Store(path)
	if err != nil {
		return ref, nil, err
	}
	var refs []checkpoint.Ref
	err = n.fence.do(term, leader, func() (err error) {
		refs, err = store.List()
		return err
	})
	if err != nil {
		return ref, nil, err
	}
	for _, ref := range refs {
		if ref.Label != label {
			continue
		}
		if sections, err := store.Get(ref); err == nil {
			return ref, sections, nil
		}
	}
	return ref, nil, ErrNotFound
}
