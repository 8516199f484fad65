package deploycheck

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/types"
	apps "k8s.io/api/apps/v1"
	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	policy "k8s.io/api/policy/v1"
	rbac "k8s.io/api/rbac/v1"
	"sigs.k8s.io/json"
	"sigs.k8s.io/yaml"
)

const deploy = "../../deploy"

func read(t *testing.T, path ...string) []byte {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(append([]string{deploy}, path...)...))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// decode reads one Kubernetes document into its API's type. Unknown, doubled and
// wrongly typed keys are errors.
func decode(document []byte) (any, error) {
	var kind struct {
		APIVersion string `json:"apiVersion"`
		Kind       string `json:"kind"`
	}
	if err := yaml.Unmarshal(document, &kind); err != nil {
		return nil, err
	}
	into, ok := map[string]any{
		"v1/ServiceAccount":                        &core.ServiceAccount{},
		"batch/v1/Job":                             &batch.Job{},
		"rbac.authorization.k8s.io/v1/Role":        &rbac.Role{},
		"rbac.authorization.k8s.io/v1/RoleBinding": &rbac.RoleBinding{},
		"v1/ConfigMap":                             &core.ConfigMap{},
		"v1/Service":                               &core.Service{},
		"v1/PersistentVolume":                      &core.PersistentVolume{},
		"v1/PersistentVolumeClaim":                 &core.PersistentVolumeClaim{},
		"apps/v1/Deployment":                       &apps.Deployment{},
		"apps/v1/StatefulSet":                      &apps.StatefulSet{},
		"policy/v1/PodDisruptionBudget":            &policy.PodDisruptionBudget{},
		"networking.k8s.io/v1/NetworkPolicy":       &networking.NetworkPolicy{},
	}[kind.APIVersion+"/"+kind.Kind]
	if !ok {
		return nil, fmt.Errorf("no schema for %s/%s: give it one here", kind.APIVersion, kind.Kind)
	}
	asJSON, err := yaml.YAMLToJSONStrict(document)
	if err != nil {
		return nil, err
	}
	// As the API server reads: it heeds the case of keys, which Go's JSON does not.
	strict, err := json.UnmarshalStrict(asJSON, into)
	return into, errors.Join(append(strict, err)...)
}

// sets are the chart's sets of coordinators and workers, by name.
func sets(t *testing.T) map[string]*apps.StatefulSet {
	t.Helper()
	all := installed(t, map[string]any{"gpuWorkers": map[string]any{"count": 1}})
	found := map[string]*apps.StatefulSet{}
	for _, name := range []string{"dploda-coordinator", "dploda-worker", "dploda-gpu"} {
		found[name] = all.set(t, name)
	}
	return found
}

// TestKubernetes: every pod runs as nobody, on a read-only root, with probes that
// start no process, and mounts what it declares.
func TestKubernetes(t *testing.T) {
	for file, set := range sets(t) {
		pod := set.Spec.Template.Spec
		if s := pod.SecurityContext; s == nil || s.RunAsNonRoot == nil || !*s.RunAsNonRoot || *s.RunAsUser == 0 {
			t.Errorf("%s: may run as root", file)
		}
		if pod.TerminationGracePeriodSeconds == nil || *pod.TerminationGracePeriodSeconds < 60 {
			t.Errorf("%s: no time to leave", file)
		}
		for key, value := range set.Spec.Selector.MatchLabels {
			if set.Spec.Template.Labels[key] != value {
				t.Errorf("%s: the selector does not select its own pods", file)
			}
		}
		volumes := map[string]bool{}
		for _, v := range pod.Volumes {
			volumes[v.Name] = true
		}
		for _, v := range set.Spec.VolumeClaimTemplates {
			volumes[v.Name] = true
		}
		for _, c := range slices.Concat(pod.InitContainers, pod.Containers) {
			if s := c.SecurityContext; s == nil || s.ReadOnlyRootFilesystem == nil || !*s.ReadOnlyRootFilesystem || *s.AllowPrivilegeEscalation || s.Capabilities.Drop[0] != "ALL" {
				t.Errorf("%s: %s is not confined", file, c.Name)
			}
			for _, m := range c.VolumeMounts {
				if !volumes[m.Name] {
					t.Errorf("%s: %s mounts %s, which is not declared", file, c.Name, m.Name)
				}
				if m.Name == "data" && !m.ReadOnly {
					t.Errorf("%s: %s may write the images", file, c.Name)
				}
				if m.Name == "identities" && c.Name != "own-identity" {
					t.Errorf("%s: %s sees the others' keys", file, c.Name)
				}
			}
		}
		main := pod.Containers[0]
		for _, p := range []*core.Probe{main.StartupProbe, main.LivenessProbe, main.ReadinessProbe} {
			if p == nil || p.HTTPGet == nil || p.HTTPGet.Port.StrVal != "probes" {
				t.Errorf("%s: a probe does not ask the port for probes", file)
			}
		}
		if slices.Contains(main.Args, "--init") {
			t.Errorf("%s would form a second cluster after the loss of its volume", file)
		}
		if *pod.AutomountServiceAccountToken || strings.Contains(strings.Join(main.Args, " "), "--admin=0.0.0.0") {
			t.Errorf("%s reaches Kubernetes' API, or opens its admin port unasked", file)
		}
	}
}

// TestData: a file server's volume fits the chart's claim, and nobody writes a claim that was given.
func TestData(t *testing.T) {
	object, err := decode(read(t, "kubernetes", "data", "nfs.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	volume := object.(*core.PersistentVolume).Spec
	all := installed(t, map[string]any{"data": map[string]any{"className": volume.StorageClassName}})
	claim := all["PersistentVolumeClaim/dploda-data"].(*core.PersistentVolumeClaim)
	if volume.ClaimRef.Name != claim.Name || !slices.Equal(volume.AccessModes, claim.Spec.AccessModes) ||
		volume.Capacity.Storage().Cmp(*claim.Spec.Resources.Requests.Storage()) < 0 {
		t.Errorf("the volume of a file server is not for the claim: %+v", volume)
	}
	for _, v := range installed(t, nil).set(t, "dploda-operator").Spec.Template.Spec.Volumes {
		if v.Name == "data" && !v.PersistentVolumeClaim.ReadOnly {
			t.Error("the operator's pod may write a claim that was given")
		}
	}
}

// TestOwnIdentity: a pod's init container may run a second time.
func TestOwnIdentity(t *testing.T) {
	object := installed(t, nil)["ConfigMap/dploda"]
	dir := t.TempDir()
	from, to := filepath.Join(dir, "identities", "pod"), filepath.Join(dir, "identity")
	for _, folder := range []string{from, to} {
		if err := os.MkdirAll(folder, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(filepath.Join(from, "node.key"), nil, 0o444); err != nil {
		t.Fatal(err)
	}
	script := exec.Command("sh", "-c", strings.ReplaceAll(object.(*core.ConfigMap).Data["own-identity.sh"], "/identit", dir+"/identit"))
	script.Env = append(os.Environ(), "POD_NAME=pod")
	if os.Getuid() == 0 { // who may write all files
		script.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65532, Gid: 65532}}
		if err := errors.Join(os.Chmod(filepath.Dir(dir), 0o755), os.Chown(to, 65532, 65532)); err != nil {
			t.Fatal(err)
		}
	}
	for range 2 {
		again := *script
		if out, err := again.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	if info, err := os.Stat(filepath.Join(to, "node.key")); err != nil || info.Mode().Perm()&0o077 != 0 {
		t.Errorf("%v, %v", info, err)
	}
}

// TestStrictDecodingCanFail proves that the schemas refuse.
func TestStrictDecodingCanFail(t *testing.T) {
	for name, document := range map[string]string{
		"a key of another case": "apiVersion: v1\nkind: Service\nspec: {clusterIp: None}\n",
		"an unknown key":        "apiVersion: v1\nkind: Service\nspec: {clusterAddress: None}\n",
		"a wrong type":          "apiVersion: apps/v1\nkind: StatefulSet\nspec: {replicas: three}\n",
		"a doubled key":         "apiVersion: v1\nkind: ConfigMap\ndata: {a: x, a: y}\n",
		"a kind of no kind":     "apiVersion: v1\nkind: Cluster\n",
	} {
		if _, err := decode([]byte(document)); err == nil {
			t.Errorf("%s is taken", name)
		}
	}
}

// project loads compose files by compose's own schema and rules.
func project(files ...string) (*types.Project, error) {
	details := types.ConfigDetails{WorkingDir: deploy, Environment: types.Mapping{"DPLODA_RELAY_LOGIN": "token"}}
	for _, f := range files {
		details.ConfigFiles = append(details.ConfigFiles, types.ConfigFile{Filename: filepath.Join(deploy, f)})
	}
	return loader.LoadWithContext(context.Background(), details)
}

func TestCompose(t *testing.T) {
	p, err := project("compose.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if len(p.Services) != 6 {
		t.Errorf("%d services", len(p.Services))
	}
	for name, s := range p.Services {
		if !s.ReadOnly || s.Restart != "unless-stopped" || s.MemLimit != s.MemSwapLimit || s.StopGracePeriod == nil {
			t.Errorf("%s: read only %v, restart %q, memory %d and with swap %d, grace %v", name, s.ReadOnly, s.Restart, s.MemLimit, s.MemSwapLimit, s.StopGracePeriod)
		}
		for _, v := range s.Volumes {
			if v.Target != "/var/lib/dploda" && v.Target != "/tmp" && !v.ReadOnly {
				t.Errorf("%s may write %s", name, v.Target)
			}
		}
		if !slices.ContainsFunc(s.Volumes, func(v types.ServiceVolumeConfig) bool { return v.Target == "/tmp" && v.Type == types.VolumeTypeVolume }) {
			t.Errorf("%s has no disk to unpack archives on", name)
		}
		if slices.Contains(s.Command, "--init") {
			t.Errorf("%s would form a second cluster after the loss of its volume", name)
		}
	}
}
