package cluster

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/network/sites"
	"github.com/dploda/dploda/internal/replica/jobs"
)

func TestASiteKeyIsOnlyForARunThatIsBeingProposed(t *testing.T) {
	t.Parallel()
	n, _ := testNode(t)
	keys := siteKeys{n.member}
	run := jobs.ID{1}
	key := must(keys.SiteKey(t.Context(), run))
	secret := [32]byte(must(os.ReadFile(n.dir.path(jobs.SecretPath(run)))))
	if key.Public != sites.PublicKeyOf(secret).String() || key.Pad == jobs.Hash(secret) {
		t.Error("the answer is not the public part of the stored secret")
	}
	if must(keys.SiteKey(t.Context(), run)) != key || must(keys.SiteKey(t.Context(), jobs.ID{2})).Public == key.Public {
		t.Error("a run does not have one key of its own")
	}
	must(n.store.ProposeJob(jobs.Submit{Job: run, Name: "toy", Kind: jobs.Run, Config: "toy", By: "op", Time: 1}))
	if _, err := keys.SiteKey(t.Context(), run); !errors.As(err, new(api.Refused)) {
		t.Errorf("after the submission: %v", err)
	}
}

// The job stands for one that a leader of the previous release has queued.
func TestAJointRunThatNobodyAllowedFails(t *testing.T) {
	t.Parallel()
	n, _ := testNode(t)
	run := jobs.ID{1}
	must(n.store.JointSecret(t.Context(), run))
	text := fmt.Sprintf(`
data: {kind: idx, nominal_size: 9000, class_names: [a, b]}
privacy: {domain: cells}
sites:
  run: "%s"
  relay: ws://127.0.0.1:1
  self: own
  trusted: 2
  roster: [{name: own, key: a, units: 9000}, {name: invented, key: b, units: 1}]
  classes: [a, b]
  group_key: "%s"
`, run, jobs.Hash{1})
	_, err := n.launcher.launch(t.Context(), jobs.Job{Submit: jobs.Submit{Job: run, Kind: jobs.Run, Config: text}})
	if err == nil || !strings.Contains(err.Error(), "is not allowed to take part") {
		t.Error(err)
	}
}
