package blobs

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/zeebo/xxh3"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/internal/replica"
)

// The HTTP side of the port, for coordinators only.
const (
	blobURL    = "/replica/blob"    // POST: take it; GET: give it
	findURL    = "/replica/find"    // POST: give one with this label
	privateURL = "/replica/private" // POST, GET
	publicURL  = "/replica/public"  // POST, GET
	holdURL    = "/replica/hold"    // POST: keep these public files, and say which are missing

	termHeader     = "Dploda-Term"
	sequenceHeader = "Dploda-Sequence"
	checksumHeader = "Dploda-Checksum"
)

// request is one to another replica.
type request struct {
	method, url string
	path        string
	ref         checkpoint.Ref // the hash only where it is known
	term        uint64         // 0: it changes nothing
	sequence    uint64
	want        func() []byte // what it must answer; nil: anything
	body        []byte
	checksum    string // of a blob's body
	limit       int64  // of the answer's bytes
}

// errRefused is the sentence of the other side.
type errRefused string

func (e errRefused) Error() string { return string(e) }

// refused tells an answer from a replica that does not answer.
func refused(err error) bool {
	var sentence errRefused
	return errors.As(err, &sentence) || errors.Is(err, ErrNotFound)
}

// send returns the body of the answer; the deadline is ctx's.
func (n *Node) send(ctx context.Context, to replica.Server, q request) ([]byte, error) {
	query := url.Values{"path": {q.path}}
	if q.ref.Label != "" {
		query.Set("label", q.ref.Label)
		query.Set("hash", hex.EncodeToString(q.ref.Hash[:]))
	}
	r, err := http.NewRequestWithContext(ctx, q.method, "https://"+string(to.Address)+q.url+"?"+query.Encode(), bytes.NewReader(q.body))
	if err != nil {
		return nil, err
	}
	r.Header.Set(termHeader, strconv.FormatUint(q.term, 10))
	r.Header.Set(sequenceHeader, strconv.FormatUint(q.sequence, 10))
	r.Header.Set(checksumHeader, q.checksum)
	resp, err := n.o.Client(replica.Name(to.ID)).Do(r)
	if err != nil {
		if where, ok := errors.AsType[*url.Error](err); ok { // it repeats the whole address
			err = where.Err
		}
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		sentence, _ := io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
		err := error(errRefused(strings.TrimSpace(string(sentence))))
		switch resp.StatusCode {
		case http.StatusConflict:
			err = fmt.Errorf("%w (%w)", err, ErrDeposed)
		case http.StatusNotFound:
			err = ErrNotFound
		}
		return nil, err
	}
	b, err := io.ReadAll(io.LimitReader(resp.Body, q.limit+1))
	if err == nil && int64(len(b)) > q.limit {
		err = errors.New("the answer is too long")
	}
	return b, err
}

// checksum finds damage several times as fast as SHA-256, though not a forgery. That is enough for what a leader pushes,
// since coordinators trust each other. A file is compared with its SHA-256 whenever it is read.
func checksum(b []byte) string {
	sum := xxh3.Hash128(b).Bytes()
	return hex.EncodeToString(sum[:])
}

// parseRef reads label and hash of a request.
func parseRef(r *http.Request) (checkpoint.Ref, error) {
	ref := checkpoint.Ref{Label: r.URL.Query().Get("label")}
	b, err := hex.DecodeString(r.URL.Query().Get("hash"))
	if err != nil || len(b) != len(ref.Hash) {
		return ref, errors.New("the request names no hash of a file")
	}
	ref.Hash = [32]byte(b)
	return ref, nil
}

func parseNumber(r *http.Request, header string) (uint64, error) {
	v, err := strconv.ParseUint(r.Header.Get(header), 10, 64)
	if err != nil {
		return 0, fmt.Errorf("the request's header %s is not a number", header)
	}
	return v, nil
}
