package api

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica/jobs"
)

const (
	logType    = "text/plain; charset=utf-8"
	binaryType = "application/octet-stream"
)

func (h *handler) logs(w http.ResponseWriter, r *http.Request, _ certs.Peer) error {
	if r.URL.Query().Has("here") {
		return h.ownLog(w, r)
	}
	_, j, err := h.find(r)
	if err != nil {
		return err
	}
	log, err := h.Cluster.Log(r.Context(), j.Job, r.URL.Query().Has("follow"))
	if err != nil {
		return err
	}
	defer log.Close()
	w.Header().Set("Content-Type", logType)
	return copyOut(w, log)
}

// ownLog is for other coordinators, each of which has a log of its own.
func (h *handler) ownLog(w http.ResponseWriter, r *http.Request) error {
	var id jobs.ID
	from, err := strconv.ParseInt(cmp.Or(r.URL.Query().Get("from"), "0"), 10, 64)
	if err = errors.Join(err, id.UnmarshalText([]byte(r.PathValue("job")))); err != nil || from < 0 {
		return badRequest("with here the whole id of a job is needed, and from is a number of bytes")
	}
	piece, err := h.OwnLog(id, from)
	if err != nil {
		return err
	}
	return give(w, logType, piece)
}

func (h *handler) file(w http.ResponseWriter, r *http.Request, _ certs.Peer) error {
	_, j, err := h.find(r)
	if err != nil {
		return err
	}
	path := r.PathValue("path")
	f, ok := j.File(path)
	if !ok || strings.HasPrefix(path, "private/") { // no entry can name one
		return statusError{http.StatusNotFound, fmt.Errorf("job %s has no durable file %s", j.Job.Short(), path)}
	}
	content, err := h.Cluster.File(r.Context(), j.Job, f)
	if err != nil {
		return err
	}
	defer content.Close()
	w.Header().Set("Content-Type", binaryType)
	w.Header().Set("Content-Length", strconv.FormatInt(f.Size, 10))
	return copyOut(w, io.LimitReader(content, f.Size))
}

// ledger is the whole of it, by the leader: what a follower has may be old.
func (h *handler) ledger(w http.ResponseWriter, r *http.Request, _ certs.Peer) error {
	if err := h.Cluster.Current(r.Context()); err != nil {
		return err
	}
	return give(w, binaryType, h.Cluster.Ledger())
}

func give(w http.ResponseWriter, contentType string, b []byte) error {
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("Content-Length", strconv.Itoa(len(b)))
	return copyOut(w, bytes.NewReader(b))
}

// copyOut sends what it reads as it comes. Each write has a deadline, the whole has none. A
// client that went away is no error: nobody is left to tell.
func copyOut(w http.ResponseWriter, from io.Reader) error {
	setDeadlines(w, time.Time{})
	control := http.NewResponseController(w)
	b := make([]byte, 64<<10)
	for {
		n, err := from.Read(b)
		if n > 0 {
			_ = control.SetWriteDeadline(time.Now().Add(writeTime))
			if _, err := w.Write(b[:n]); err != nil || control.Flush() != nil {
				return nil
			}
		}
		if err == io.EOF {
			return nil
		}
		if err != nil {
			panic(http.ErrAbortHandler) // the client must not take a part for the whole
		}
	}
}
