package deploycheck

import (
	"slices"
	"testing"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
)

const login = "DPLODA_RELAY_LOGIN"

func sitesObjects(t *testing.T) objects {
	t.Helper()
	found := objects{}
	found.add(t, read(t, "kubernetes", "sites", "relay.yaml"))
	found.add(t, read(t, "kubernetes", "sites", "egress.yaml"))
	return found
}

func selects(selector, labels map[string]string) bool {
	for key, value := range selector {
		if labels[key] != value {
			return false
		}
	}
	return true
}

// TestTheRelayIsOneAndHasALogin, and can touch nothing of a site.
func TestTheRelayIsOneAndHasALogin(t *testing.T) {
	all := sitesObjects(t)
	relay := all["Deployment/dploda-relay"].(*apps.Deployment).Spec
	pod := relay.Template.Spec
	if *relay.Replicas != 1 || relay.Strategy.Type != apps.RecreateDeploymentStrategyType || pod.Volumes != nil || !*pod.SecurityContext.RunAsNonRoot || pod.Containers[0].Env[0].Name != login {
		t.Errorf("%+v", relay)
	}
	if !selects(all["Service/dploda-relay"].(*core.Service).Spec.Selector, relay.Template.Labels) {
		t.Error("the service does not select the relay")
	}
	if closed := installed(t, nil)["NetworkPolicy/dploda-closed"].(*networking.NetworkPolicy); selects(closed.Spec.PodSelector.MatchLabels, relay.Template.Labels) {
		t.Error("the relay counts as a node of the site")
	}
	p, err := project("compose.relay.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if s := p.Services["relay"]; s.Environment[login] == nil || !s.ReadOnly || s.Volumes != nil {
		t.Errorf("%+v", s)
	}
	values, problems := unit(string(read(t, "systemd", "dploda-relay.service")))
	if problems != nil || values["DynamicUser"] != "yes" || values["EnvironmentFile"] != "/etc/dploda/relay.env" {
		t.Errorf("%q, %q", problems, values)
	}
}

// TestOnlyCoordinatorsReachTheRelay, and a cluster without joint runs needs nothing for them.
func TestOnlyCoordinatorsReachTheRelay(t *testing.T) {
	egress := sitesObjects(t)["NetworkPolicy/dploda-to-relay"].(*networking.NetworkPolicy).Spec.PodSelector.MatchLabels
	for file, set := range sets(t) {
		c := set.Spec.Template.Spec.Containers[0]
		secret := slices.ContainsFunc(c.EnvFrom, func(e core.EnvFromSource) bool { return e.SecretRef.Name == "dploda-relay" && *e.SecretRef.Optional })
		if want := c.Args[0] == "coordinator"; secret != want || selects(egress, set.Spec.Template.Labels) != want {
			t.Errorf("%s has the secret: %v, and may dial out: %v", file, secret, selects(egress, set.Spec.Template.Labels))
		}
	}
	p, err := project("compose.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for name, s := range p.Services {
		if has := s.Environment[login] != nil; has != (s.Command[0] == "coordinator") {
			t.Errorf("%s has the login: %v", name, has)
		}
	}
	if values, _ := unit(string(read(t, "systemd", "dploda-coordinator.service"))); values["EnvironmentFile"] != "-/etc/dploda/relay.env" {
		t.Errorf("the coordinator's unit reads %s last", values["EnvironmentFile"])
	}
}
