package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/format/owner"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/run/runner/rundata"
	"github.com/dploda/dploda/internal/system/disk"
)

// checkImages asks every machine for a job's images, and refuses a job that could not run. Where
// the machines do not find a relative path, it tries the place that the path means here.
func (f *submitFlags) checkImages(cmd *cobra.Command, c *api.Client, q *submission) error {
	f.note(cmd, "asking every machine for the images")
	found, err := f.askForImages(cmd.Context(), c, q, q.Config)
	if err != nil {
		return err
	}
	if absolute := q.withData(absolutePaths(q.images, q.Data)); absolute != q.Config && found.count("", lacking...) > 0 {
		there, err := f.askForImages(cmd.Context(), c, q, absolute)
		if err != nil {
			return err
		}
		if there.count("", api.ImagesPresent) >= found.count("", api.ImagesPresent) {
			q.Config, found = absolute, there
		}
	}
	if err := found.refusal(); err != nil {
		if errors.Is(err, errUnusable) && q.spec != nil { // the cluster tells no details, but a copy on this machine may
			if _, here := (rundata.ImageCheck{Spec: q.spec, Folder: q.Data}).Digest([32]byte{}); errors.As(here, new(*owner.Error)) {
				return newOwnerNotes(cmd, f.json, nil, q.images, "").redact(here)
			}
		}
		return fmt.Errorf("%w\n%s\nNothing was queued, and no ε was spent", err, found)
	}
	q.found = found
	f.note(cmd, found.String())
	if found.count("", lacking...) > 0 {
		f.note(cmd, "WARNING: the job runs without the machines that lack the images; they take part once they have them")
	}
	return nil
}

// absolutePaths resolves a config's folder and unit file as 'dploda run' would on this machine.
func absolutePaths(d config.Data, given string) config.Data {
	folder, err := inputs.Folder(d, given)
	if err != nil || !disk.Exists(folder) {
		return d
	}
	if file, err := inputs.UnitFile(d, given); err == nil && d.Units != "" && file != disk.Join(folder, d.Units) {
		d.Units = file
	}
	if given == "" {
		d.Folder = folder
	}
	return d
}

func (f *submitFlags) askForImages(ctx context.Context, c *api.Client, q *submission, config string) (findings, error) {
	request := api.ImageCheckRequest{Kind: q.Kind, Config: config, Data: q.Data, Begun: f.run != ""}
	_, _ = rand.Read(request.ID[:]) // never fails
	check, err := c.CheckImages(ctx, request)
	return check.Nodes, err
}

// findings are what the nodes have said about a job's images.
type findings []api.NodeImages

// lacking are the states of nodes that cannot work on the job.
var lacking = []string{api.ImagesMissing, api.ImagesUnusable, api.ImagesDifferent}

// count counts the nodes in some states that have a role; "" is any role.
func (f findings) count(role certs.Role, states ...string) (n int) {
	for _, node := range f {
		if (role == "" || node.Role == string(role)) && slices.Contains(states, node.State) {
			n++
		}
	}
	return n
}

var errUnusable = errors.New("the images cannot be used as they are")

// refusal is why the job must not be queued. One worker without the images is no reason: anyone
// with a worker's token could then block the cluster.
func (f findings) refusal() error {
	if f.count("", api.ImagesCharged) > 0 {
		return errors.New("another ledger has charged these images")
	}
	if f.count(certs.Coordinator, api.ImagesDifferent) > 0 {
		return errors.New("the coordinators hold different images: make all copies the same")
	}
	if f.count("", api.ImagesUnusable) > 0 && f.count(certs.Coordinator, api.ImagesPresent) == 0 {
		return errUnusable
	}
	for _, role := range []certs.Role{certs.Coordinator, certs.Worker} {
		if f.count(role, api.ImagesPresent, api.ImagesUnknown) == 0 && f.count(role, lacking...) > 0 {
			return fmt.Errorf("no %s can use the images: copy or mount them at the same path on every machine, or start each machine with --data FOLDER", role)
		}
	}
	return nil
}

// String has one line for all nodes that have found the same.
func (f findings) String() string {
	var order []api.NodeImages
	names := map[api.NodeImages][]string{}
	for _, node := range f {
		name := node.Name
		if node.Name = ""; names[node] == nil {
			order = append(order, node)
		}
		names[node] = append(names[node], name)
	}
	var lines []string
	for _, same := range order {
		line := fmt.Sprintf("  %s on %s %s", same.State, same.Role, strings.Join(names[same], ", "))
		if same.Text != "" {
			line += ": " + same.Text
		} else if same.Folder != "" {
			line += ": " + same.Folder
		}
		lines = append(lines, terminal.Harmless(line))
	}
	return strings.Join(lines, "\n")
}
