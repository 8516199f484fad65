// Package kube prepares an installation in Kubernetes: it makes the Secrets that are missing, and forms the
// cluster once. The chart of deploy/helm runs it as a Job, which any rollback or reinstallation may repeat.
package kube

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica/peer"
	"github.com/dploda/dploda/internal/system/clock"
)

// Names of Secrets. A coordinator's has the name of its pod.
const (
	authoritySecret = "dploda-authority"
	operatorSecret  = "dploda-operator"
	poolSecret      = "dploda-pool"
)

// firstStart is the permission to form the cluster. It is a key of the authority's Secret, which is made with
// that Secret and removed before it is used. So no authority gets a second ledger from this package, and one
// that came from elsewhere gets none.
const firstStart = "first-start"

const (
	askAgain = time.Second
	formTime = time.Minute
)

// Setup is one run of the chart's Job.
type Setup struct {
	Secrets *Secrets
	// Coordinators are all coordinators' addresses, as POD.SERVICE:PORT.
	Coordinators []string
	// Scratch is an empty private folder in memory, for keys.
	Scratch string
	Out     io.Writer
}

// Run makes what is missing. It waits for the coordinators if it is to form the cluster.
func (s Setup) Run(ctx context.Context) error {
	authority, err := s.authority(ctx)
	if err != nil {
		return err
	}
	if authority != nil {
		if err := s.issueMissing(ctx, authority); err != nil {
			return err
		}
	}
	id, err := s.firstCoordinator(ctx)
	if err != nil {
		return err
	}
	if err := s.makePoolToken(ctx, id); err != nil {
		return err
	}
	if authority == nil || authority.Data[firstStart] == nil {
		fmt.Fprintln(s.Out, "no cluster is formed: only the installation that makes the authority does that")
		return nil
	}
	return s.form(ctx, id, authority)
}

func podOf(address string) string {
	pod, _, _ := strings.Cut(address, ".")
	return pod
}

// nodes returns the identities that the chart needs, by their Secrets' names.
func (s Setup) nodes() map[string]certs.Node {
	nodes := map[string]certs.Node{operatorSecret: {Name: "operator", Role: certs.Operator}}
	for _, address := range s.Coordinators {
		nodes[podOf(address)] = certs.Node{Name: podOf(address), Role: certs.Coordinator}
	}
	return nodes
}

// authority returns the authority's Secret, which it makes if there are no identities at all. It returns nil if
// the authority is kept elsewhere.
func (s Setup) authority(ctx context.Context) (*secret, error) {
	found, err := s.Secrets.get(ctx, authoritySecret)
	if found != nil || err != nil {
		return found, err
	}
	for name := range s.nodes() {
		identity, err := s.Secrets.get(ctx, name)
		if identity != nil || err != nil {
			return nil, err
		}
	}
	folder := filepath.Join(s.Scratch, "new")
	if err := certs.Init(folder, nil); err != nil {
		return nil, err
	}
	files, err := readFolder(folder)
	if err != nil {
		return nil, err
	}
	files[firstStart] = []byte("unused")
	return s.create(ctx, authoritySecret, files)
}

func (s Setup) issueMissing(ctx context.Context, authority *secret) error {
	folder, err := s.unpack(authority)
	if err != nil {
		return err
	}
	for name, node := range s.nodes() {
		found, err := s.Secrets.get(ctx, name)
		if err != nil {
			return err
		}
		if found != nil {
			continue
		}
		if err := certs.IssueInto(folder, node); err != nil {
			return err
		}
		files, err := readFolder(filepath.Join(folder, node.Name))
		if err != nil {
			return err
		}
		if _, err := s.create(ctx, name, files); err != nil {
			return err
		}
	}
	return nil
}

func (s Setup) firstCoordinator(ctx context.Context) (*certs.Identity, error) {
	name := podOf(s.Coordinators[0])
	found, err := s.Secrets.get(ctx, name)
	if err != nil {
		return nil, err
	}
	if found == nil {
		return nil, fmt.Errorf("the Secret %s is missing: make it from that folder of your authority", name)
	}
	folder, err := s.unpack(found)
	if err != nil {
		return nil, err
	}
	return certs.Load(folder)
}

func (s Setup) makePoolToken(ctx context.Context, id *certs.Identity) error {
	found, err := s.Secrets.get(ctx, poolSecret)
	if found != nil || err != nil {
		return err
	}
	token := api.NewToken(id.AuthorityKey())
	_, err = s.create(ctx, poolSecret, map[string][]byte{"token": []byte(token.Reveal())})
	return err
}

// form uses the permission up once all coordinators answer. If the process dies just then, an operator
// must form the cluster, as the status says.
func (s Setup) form(ctx context.Context, id *certs.Identity, authority *secret) error {
	http := peer.NewClient(id, "")
	defer http.CloseIdleConnections()
	formed := false
	for _, address := range s.Coordinators {
		client, err := api.NewClient(api.ClientOptions{Addresses: []string{address}, HTTP: http})
		if err != nil {
			return err
		}
		status, err := s.await(ctx, client)
		if err != nil {
			return err
		}
		formed = formed || len(status.Replicas) > 0
	}
	client, err := api.NewClient(api.ClientOptions{Addresses: s.Coordinators, HTTP: http, Patience: formTime})
	if err != nil {
		return err
	}
	delete(authority.Data, firstStart)
	if err := s.Secrets.update(ctx, authoritySecret, authority); err != nil {
		return err
	}
	if !formed {
		if err := client.Form(ctx); err != nil {
			return errors.Join(err, errors.New("if the cluster has no ledger yet, run 'dploda cluster form'"))
		}
	}
	fmt.Fprintf(s.Out, "cluster %s is formed\n", id.Cluster)
	return nil
}

// await returns a coordinator's status as soon as it answers.
func (s Setup) await(ctx context.Context, client *api.Client) (api.Status, error) {
	for told := false; ; told = true {
		status, err := client.Here(ctx)
		if err == nil {
			return status, nil
		}
		if !told {
			fmt.Fprintln(s.Out, "waiting:", err)
		}
		if err := clock.Sleep(ctx, askAgain); err != nil {
			return api.Status{}, err
		}
	}
}

func (s Setup) create(ctx context.Context, name string, files map[string][]byte) (*secret, error) {
	made, err := s.Secrets.create(ctx, name, files)
	if err != nil {
		return nil, fmt.Errorf("the Secret %s cannot be made: %w", name, err)
	}
	fmt.Fprintln(s.Out, "made the Secret", name)
	return made, nil
}

// unpack writes a Secret into a new folder. Kubernetes allows only plain file names as its keys.
func (s Setup) unpack(from *secret) (string, error) {
	folder, err := os.MkdirTemp(s.Scratch, "")
	if err != nil {
		return "", err
	}
	for name, content := range from.Data {
		if err := os.WriteFile(filepath.Join(folder, name), content, 0o600); err != nil {
			return "", err
		}
	}
	return folder, nil
}

func readFolder(folder string) (map[string][]byte, error) {
	entries, err := os.ReadDir(folder)
	if err != nil {
		return nil, err
	}
	files := map[string][]byte{}
	for _, e := range entries {
		files[e.Name()], err = os.ReadFile(filepath.Join(folder, e.Name()))
		if err != nil {
			return nil, err
		}
	}
	return files, nil
}
