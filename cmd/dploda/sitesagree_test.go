package main

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"math/rand/v2"

	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/dploda/dploda/internal/data/testfiles"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/network/sites/broker"
	"github.com/dploda/dploda/internal/network/sites/transport"
	"github.com/dploda/dploda/internal/run/keystore"
)

// writeTable gives a site 60 images of random pixels, and a table whose rows take these cells in turn.
func (h hospital) writeTable(pixel func() color.Color, header string, rows ...string) {
	table := "file," + header + "\n"
	for i := range 60 {
		var picture interface {
			image.Image
			Set(x, y int, c color.Color)
		} = image.NewNRGBA(image.Rect(0, 0, 16, 16))
		if _, deep := pixel().(color.Gray16); deep {
			picture = image.NewGray16(picture.Bounds())
		}
		for at := range 16 * 16 {
			picture.Set(at%16, at/16, pixel())
		}
		file := testfiles.PNG(h.t, picture)
		h.write(file, "ward-7", fmt.Sprint(i, ".png"))
		table += fmt.Sprintf("%d.png,%s\n", i, rows[i%len(rows)])
	}
	h.write([]byte(table), "ward-7", "labels.csv")
}

func (h hospital) proposes(args ...string) *process {
	own := []string{h.path("ward-7"), "--site", h.name, "--nominal-size", "60", "--out", h.path("run.yaml"), "--label", "*"}
	return start(h.t, append(append([]string{"sites"}, args...), h.with(own...)...)...)
}

func (h hospital) config() *config.RunSpec {
	spec, err := config.ReadRun(h.path("run.yaml"))
	if err != nil {
		h.t.Fatal(err)
	}
	return spec
}

func TestUnlikeSitesAgreeOnTheResult(t *testing.T) {
	t.Parallel()
	deep := func(most int) func() color.Color {
		return func() color.Color { return color.Gray16{uint16(300 + rand.IntN(most))} }
	}
	stained := func() color.Color { return color.NRGBA{200, uint8(rand.IntN(100)), 90, 255} }
	north, south, east := hospital{t, "north", t.TempDir()}, hospital{t, "south", t.TempDir()}, hospital{t, "east", t.TempDir()}
	north.writeTable(deep(3000), "diagnosis,sex", "cyst,F", "cyst,M", "tumour,F", "tumour,M")
	south.writeTable(deep(60000), "sex,diagnosis", "m,cyst", "w,cyst", "m,tumour", "w,tumour")
	east.writeTable(stained, "diagnosis,sex", "Cyst,F", "Cyst,M", "Geschwulst,F", "Geschwulst,M")

	relay := start(t, "relay", "--listen", "127.0.0.1:0").says(`(ws://\S+)\n`)
	host := north.proposes("host", "--relay", strings.Replace(relay, "://", "://sesame@", 1), "--sites", "3",
		"--size", "16", "--window", "0..4095", "--fill", "--epsilon", "20")
	join := []string{"join", "--invitation", host.says(`--invitation (\S+)\n`)}
	waiting := east.proposes(join...)
	host.says("2 of 3 sites")
	hospital{t, "west", east.folder}.proposes(join...).endsWith(exitUsage, "its own with --state")
	south.proposes(join...).endsWith(1, `site south has \["w"\] where site north has \["F"\]`)
	for _, p := range []*process{south.proposes(append(join, "--map", "sex:w=F")...), waiting, host} {
		p.endsWith(0, `colour of 16x16(?s:.*)"diagnosis": \["cyst" "tumour" "Geschwulst"\]`)
	}
	for _, h := range []hospital{north, south, east} {
		spec := h.config()
		pixels := spec.Data.Transform
		if pixels.Channels != "rgb" || (pixels.Window == "0..4095") != (h == north) || pixels.Fill != (h == north) {
			t.Errorf("%s has %+v", h.name, pixels)
		}
		if strings.Contains(spec.Name, "ward") || spec.Privacy.Domain != "ward-7" {
			t.Errorf("at %s, the run is called %s and the domain %s", h.name, spec.Name, spec.Privacy.Domain)
		}
		store := keystore.Store{State: h.path("state"), Sites: spec.Sites}
		if store.Login() != "sesame" || bytes.Contains(read(t, h.path("run.yaml")), []byte("sesame")) {
			t.Errorf("%s has the login %q, or has it in its config", h.name, store.Login())
		}
	}

	rename := func(h hospital) string {
		p := start(t, h.with("sites", "rename", h.path("run.yaml"), "Geschwulst=tumour")...)
		return p.endsWith(0, `\["cyst" "tumour"\](?s:.*)code +(\S+) \(not approved`)
	}
	code := rename(north)
	if other := rename(east); other != code {
		t.Fatalf("after the renaming the codes are %s and %s", code, other)
	}
	approve := func(h hospital, flags ...string) *process {
		return start(t, h.with(append([]string{"sites", "approve", h.path("run.yaml"), code}, flags...)...)...)
	}
	approve(east).endsWith(1, "the host has chosen ε 20.*--epsilon.*Nothing is approved")
	approve(east, "--epsilon", "30").endsWith(0, "a budget of ε 30, of which this run needs 20")
	approve(north).endsWith(0, "a budget of ε 20")
}

func TestAGuestStatesItsOwnBudget(t *testing.T) {
	for _, c := range []struct {
		run, stated [2]float64
		want        string
	}{
		{[2]float64{3, 1e-5}, [2]float64{}, "3 1e-05 <nil>"},
		{[2]float64{3, 1e-6}, [2]float64{5, 1e-5}, "5 1e-05 <nil>"},
		{[2]float64{3, 1e-5}, [2]float64{2, 0}, "needs ε 3, and this site's --epsilon is 2"},
		{[2]float64{9, 1e-5}, [2]float64{}, "give its own with --epsilon"},
		{[2]float64{3, 1e-3}, [2]float64{5, 0}, "give its own with --delta"},
	} {
		spec := &config.RunSpec{
			Privacy: config.Privacy{Epsilon: c.run[0], Delta: c.run[1]},
			Sites:   &config.Sites{Self: "south", Roster: []config.Site{{Name: "north"}, {Name: "south"}}},
		}
		f := approveFlags{epsilon: c.stated[0], delta: c.stated[1]}
		if got := fmt.Sprint(f.budget(spec)); !strings.Contains(got, c.want) {
			t.Errorf("%v: got %s", c, got)
		}
	}
}

func TestOnlyAnotherCodeIsAReasonForAlarm(t *testing.T) {
	const own = "FX6E-WI5S-76GO"
	for heard, want := range map[string]string{
		"fx6e\u2011wi5s\u201376go": "<nil>", "“FX6E\u00a0W15S\u200b76G0”.": "<nil>", "ＦＸ６Ｅ−WI5S-76GO": "<nil>",
		"FX6E-WI5S": "it has 8 characters", "FХ6E-WI5S-76GO": "a character that no code has", "FX6E-WI5S-76GA": "between them",
	} {
		if got := fmt.Sprint(compareCode(heard, own)); !strings.Contains(got, want) {
			t.Errorf("%q: got %s, want %s", heard, got, want)
		}
	}
}

func TestAGuestsCTIsNotGivenAnotherWindowUnasked(t *testing.T) {
	for _, c := range []struct {
		own, flag, hosts string
		refused          bool
	}{
		{"-160..240", "", "-1350..150", true},
		{"-160..240", "-160..240", "-1350..150", false},
		{"-160..240", "", "-160..240", false},
		{"0.5%..99.5%", "", "0..4095", false},
	} {
		var f joinFlags
		f.Window = c.flag
		f.own = &config.RunSpec{Data: config.Data{Transform: config.Transform{Window: config.Window(c.own)}}}
		if err := f.checkWindow(c.hosts); (err != nil) != c.refused {
			t.Errorf("%v: got %v", c, err)
		}
	}
}

func TestARelayThatOthersReachMakesALoginAndKeepsIt(t *testing.T) {
	t.Setenv(transport.LoginVariable, "")
	state := t.TempDir()
	printed := func() string {
		out := new(bytes.Buffer)
		b, err := startBroker(out, broker.Options{Listen: "0.0.0.0:0"}, state)
		if err != nil {
			t.Fatal(err)
		}
		defer b.Close()
		_, login := transport.SplitLogin(strings.Fields(out.String())[4])
		address := "ws://127.0.0.1" + b.URL[strings.LastIndexByte(b.URL, ':'):]
		if stranger, err := nats.Connect(address); err == nil {
			stranger.Close()
			t.Error("a stranger connects")
		}
		site, err := nats.Connect(address, nats.Token(login))
		if err != nil {
			t.Fatal(err)
		}
		site.Close()
		return login
	}
	if first, second := printed(), printed(); first != second {
		t.Error("a restart changes the login")
	}
}
