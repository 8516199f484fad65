package api

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/dploda/dploda/internal/format/bases"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica/jobs"
)

// A base is public. An operator offers its manifest and uploads those of its pieces
// that the cluster lacks, as often as it takes; workers fetch manifest and pieces.
// Everything is named by its hash, so that what was uploaded once need not be again,
// and what is asked for may be asked for twice.

const builtinPrefix = "builtin:"

// BaseReply says what the cluster lacks of a base.
type BaseReply struct {
	Missing []int `json:"missing"` // numbers of pieces; none: a quorum has the base
}

// offer takes a manifest once all pieces are there.
func (h *handler) offer(r *http.Request, _ certs.Peer) (any, error) {
	text, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	m, err := bases.Parse(text)
	if err != nil {
		return nil, statusError{http.StatusBadRequest, err}
	}
	missing, err := h.Cluster.HoldBlobs(r.Context(), hashes(m.Pieces()))
	if err != nil {
		return nil, err
	}
	if missing == nil {
		missing = []int{}
		err = h.Cluster.PutBlob(r.Context(), text)
	}
	return BaseReply{missing}, err
}

func hashes(pieces []bases.Hash) (list [][32]byte) {
	for _, h := range pieces {
		list = append(list, h)
	}
	return list
}

// piece takes one piece.
func (h *handler) piece(r *http.Request, _ certs.Peer) (any, error) {
	b, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	if len(b) == 0 || bases.Hash(sha256.Sum256(b)).String() != r.PathValue("hash") {
		return nil, badRequest("a piece of a base is not the one that it is said to be: it was damaged on its way, or its file has changed")
	}
	return struct{}{}, h.Cluster.PutBlob(r.Context(), b)
}

// checkBase refuses a job whose base the cluster could not carry to its nodes, and
// makes a quorum keep it until the job names it.
func (h *handler) checkBase(ctx context.Context, e jobs.Submit, name string) error {
	if name == "" {
		return nil // a pre-training that begins from none, or a run without an encoder
	}
	hash, named, err := bases.ParseName(name)
	begun := e.Kind == jobs.Run && h.Cluster.Began(e.Job, e.ConfigHash)
	switch {
	case err != nil:
		return statusError{http.StatusBadRequest, err}
	case !named && !strings.HasPrefix(name, builtinPrefix) && !begun:
		return badRequest("base %s is a folder, which this cluster does not have: let 'dploda submit' upload it, which names it by its hash", name)
	case !named:
		return nil
	}
	m, err := h.manifest(ctx, hash)
	if err != nil {
		return err
	}
	want := append(hashes(m.Pieces()), hash)
	missing, err := h.Cluster.HoldBlobs(ctx, want)
	for _, k := range missing { // a new leader may not have what others have
		if _, err := h.Cluster.Blob(ctx, want[k]); err != nil {
			return lacks(hash)
		}
	}
	if len(missing) > 0 {
		if missing, err = h.Cluster.HoldBlobs(ctx, want); len(missing) > 0 {
			return lacks(hash)
		}
	}
	return err
}

func lacks(base bases.Hash) error {
	return statusError{http.StatusNotFound, fmt.Errorf("no coordinator in reach has the base %s whole: submit again with 'dploda submit', which uploads it", base.Name())}
}

func (h *handler) manifest(ctx context.Context, base bases.Hash) (m bases.Manifest, err error) {
	text, err := h.Cluster.Blob(ctx, base)
	if err != nil {
		return m, lacks(base)
	}
	if m, err = bases.Parse(text); err != nil {
		err = statusError{http.StatusNotFound, err}
	}
	return m, err
}

// base gives a manifest.
func (h *handler) base(w http.ResponseWriter, r *http.Request, _ certs.Peer) error {
	ctx, cancel := context.WithTimeout(r.Context(), requestTime)
	defer cancel()
	m, err := h.namedBase(ctx, r)
	if err != nil {
		return err
	}
	return give(w, binaryType, m.Encode())
}

// basePiece gives a piece of a base: a public file that no manifest names is
// nobody's business.
func (h *handler) basePiece(w http.ResponseWriter, r *http.Request, _ certs.Peer) error {
	ctx, cancel := context.WithTimeout(r.Context(), requestTime)
	defer cancel()
	m, err := h.namedBase(ctx, r)
	if err != nil {
		return err
	}
	pieces := m.Pieces()
	k, err := strconv.Atoi(r.PathValue("piece"))
	if err != nil || k < 0 || k >= len(pieces) {
		return statusError{http.StatusNotFound, errors.New("the base has no such piece")}
	}
	b, err := h.Cluster.Blob(ctx, pieces[k])
	if err != nil {
		return err
	}
	return give(w, binaryType, b)
}

func (h *handler) namedBase(ctx context.Context, r *http.Request) (m bases.Manifest, err error) {
	hash, _, err := bases.ParseName(bases.Prefix + r.PathValue("base"))
	if err != nil {
		return m, statusError{http.StatusBadRequest, err}
	}
	return h.manifest(ctx, hash)
}

// uploadRounds is how often a base is offered: once more than it takes, for each
// leader that dies meanwhile.
const uploadRounds = 10

// Upload gives the cluster what it lacks of a base, and returns once a quorum has it
// whole. begun is told the bytes of what is missing, if anything is.
func (c *Client) Upload(ctx context.Context, base *bases.Source, begun func(bytes int64)) error {
	pieces := base.Pieces()
	for round := 0; ; round++ {
		var reply BaseReply
		if err := c.send(ctx, "/v1/bases", base.Encode(), &reply); err != nil {
			return err
		}
		if len(reply.Missing) == 0 {
			return nil
		}
		if round == uploadRounds {
			return fmt.Errorf("the cluster still lacks %d pieces of the base after %d attempts to upload it: see the coordinators' logs, and submit again", len(reply.Missing), uploadRounds)
		}
		if begun != nil {
			begun(min(base.Size(), int64(len(reply.Missing))*bases.PieceSize))
			begun = nil
		}
		sent := map[bases.Hash]bool{} // two pieces may be equal
		for _, k := range reply.Missing {
			if k < 0 || k >= len(pieces) {
				return errors.New("the cluster asks for pieces that the base does not have: is it of another version?")
			}
			if sent[pieces[k]] {
				continue
			}
			sent[pieces[k]] = true
			b, err := base.Piece(k)
			if err != nil {
				return err
			}
			if err := c.send(ctx, "/v1/pieces/"+pieces[k].String(), b, &struct{}{}); err != nil {
				return err
			}
		}
	}
}

// send posts bytes to the leader. They are many: nobody is asked besides.
func (c *Client) send(ctx context.Context, path string, b []byte, out any) error {
	answer, err := c.ask(ctx, oneByOne, c.exchange(requestTime, http.MethodPost, path, b))
	if err != nil {
		return err
	}
	return readAnswer(answer, out)
}

// Manifest and Piece implement bases.Origin. A coordinator that gives other bytes
// than those with the hash is passed over.
func (c *Client) Manifest(ctx context.Context, base bases.Hash) ([]byte, error) {
	return c.get(ctx, "/v1/bases/"+base.String(), base, bases.MaxManifest)
}

// Piece is number k of the base.
func (c *Client) Piece(ctx context.Context, base bases.Hash, k int, hash bases.Hash) ([]byte, error) {
	return c.get(ctx, fmt.Sprintf("/v1/bases/%s/%d", base, k), hash, bases.PieceSize)
}

func (c *Client) get(ctx context.Context, path string, hash bases.Hash, most int64) ([]byte, error) {
	return c.ask(ctx, oneByOne, func(ctx context.Context, address string) ([]byte, error) {
		resp, err := c.stream(ctx, address, path)
		if errors.As(err, new(Refused)) {
			return nil, errors.Unwrap(err) // another coordinator may have it
		}
		if err != nil {
			return nil, err
		}
		b, err := readBody(resp, most+1)
		if err == nil && sha256.Sum256(b) != hash {
			return nil, fmt.Errorf("a piece of a base came damaged from %s", address)
		}
		return b, err
	})
}
