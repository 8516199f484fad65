package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica/peer"
	"github.com/dploda/dploda/internal/system/clock"
)

// Enrolment says how a worker comes to its identity.
type Enrolment struct {
	Folder string // of certificate and key; where they are put, with a token
	Token  string // used if the folder holds none yet
	Name   string // with a token; "" is the machine's
	Join   []string
	// Pool says that Token is the pool's. The worker then waits until the cluster admits it, and tells Log why.
	Pool bool
	Log  *slog.Logger
}

// WorkerIdentity reads a worker's identity or, with a token, lets the cluster
// certify a new key and keeps it in the folder.
func WorkerIdentity(ctx context.Context, e Enrolment) (*certs.Identity, error) {
	switch {
	case e.Folder == "":
		return nil, errors.New("--identity is missing: give the folder of this worker's certificate, or with --token the folder in which to keep the one that it gets")
	case e.Token == "":
		return certs.Load(e.Folder)
	}
	if _, err := os.Stat(e.Folder); err == nil {
		return certs.Load(e.Folder) // the token was used: a worker that starts again keeps its flags
	}
	token, err := api.ParseToken(e.Token)
	if err != nil {
		return nil, fmt.Errorf("--token: %w", err)
	}
	if e.Name == "" {
		host, err := os.Hostname()
		if err != nil {
			return nil, errors.New("--name is missing, and this machine has no name")
		}
		e.Name, _, _ = strings.Cut(host, ".")
	}
	if e.Pool {
		e.Name = api.PoolPrefix + e.Name
	}
	http := peer.NewJoinClient(token.Authority)
	defer http.CloseIdleConnections()
	client, err := api.NewClient(api.ClientOptions{Addresses: e.Join, HTTP: http, Patience: joinRequest})
	if err != nil {
		return nil, err
	}
	candidate := certs.NewCandidate()
	grant, err := e.ask(ctx, client, api.JoinRequest{Secret: token.Secret[:], Worker: e.Name, Key: candidate.Key()})
	if err != nil {
		return nil, err
	}
	id, err := candidate.Accept(grant, token.Authority)
	if err != nil {
		return nil, err
	}
	return id, id.Save(e.Folder, grant.Revoked)
}

// ask requests the certificate. A pool's worker may start before its cluster does, or before the leader
// has been restarted with the token, so it outlasts refusals too.
func (e Enrolment) ask(ctx context.Context, client *api.Client, q api.JoinRequest) (certs.Grant, error) {
	said := ""
	for {
		grant, err := client.Join(ctx, q)
		if err == nil || !e.Pool || ctx.Err() != nil {
			return grant, err
		}
		if err.Error() != said {
			said = err.Error()
			e.Log.Warn("this worker is not admitted yet; it goes on asking", "cause", said)
		}
		if err := clock.Sleep(ctx, lastRetry); err != nil {
			return certs.Grant{}, err
		}
	}
}
