package chaos

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/system/clock"
	"github.com/dploda/dploda/internal/system/disk"
)

// placeImages makes the job read its images from files, which can be taken away, and names
// these by whole paths. Drawn images are written into out.
func placeImages(spec *config.RunSpec, out string) (err error) {
	if features := spec.Evaluate.Features; features != "" && disk.Exists(features) {
		if spec.Evaluate.Features, err = disk.Abs(features); err != nil {
			return err
		}
	}
	d := &spec.Data
	if d.Drawn() {
		return writeDrawn(d, filepath.Join(out, "images"))
	}
	if d.Folder, err = inputs.Folder(*d, ""); err == nil && d.Units != "" {
		d.Units, err = inputs.UnitFile(*d, "")
	}
	return err
}

func writeDrawn(d *config.Data, folder string) error {
	train, err1 := inputs.Train(*d, "")
	test, err2 := inputs.Test(*d, "")
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	if err := inputs.ExportDrawn(*d, folder, train, test); err != nil {
		return err
	}
	*d = config.Data{Kind: config.KindIdx, Public: true, Folder: folder, ClassNames: train.Classes(), NominalSize: d.NominalSize}
	return nil
}

// mountPoint is where a coordinator finds the images: the job names them relative to its
// working folder, so that each has a link of its own.
func (c *cluster) mountPoint(n *node) string { return filepath.Join(n.dir, filepath.Base(c.images)) }

func (c *cluster) mount(n *node) error {
	if err := os.MkdirAll(n.dir, 0o700); err != nil {
		return err
	}
	return os.Symlink(c.images, c.mountPoint(n))
}

// noImages is a machine that starts again without its volume of images, and is given the lead.
const noImages = "no-images"

func restartWithoutImages(ctx context.Context, c *cluster, n *node, d *dice) {
	n.end(syscall.SIGKILL) // it has them in memory
	if err := os.Remove(c.mountPoint(n)); err != nil {
		c.broken(err.Error())
	}
	c.startAgain(n)
	if c.missesImages(ctx, n) && c.affordable() {
		_, s := c.leader(ctx)
		_ = c.client.TransferLeadership(ctx, replicaID(s, n)) // it may lead already, or be behind
	}
	clock.Sleep(ctx, d.between(time.Second, 8*time.Second))
	if err := c.mount(n); err != nil {
		c.broken(err.Error())
	}
}

// missesImages waits until the cluster's status names the folder that a coordinator lacks, or the
// job is over.
func (c *cluster) missesImages(ctx context.Context, n *node) bool {
	folder := filepath.Join(n.name, filepath.Base(c.images))
	for begun := time.Now(); clock.Sleep(ctx, lookEvery) == nil; {
		if _, s := c.leader(ctx); strings.Contains(strings.Join(s.Notes, "\n"), folder) {
			return true
		}
		if time.Since(begun) > joinTime {
			c.broken(fmt.Sprintf("after %v the status does not say that %s lacks its images", joinTime, n.name))
		}
	}
	return false
}
