package page

import (
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/internal/testkit/browser"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// hostile is what a person might call something who wants to do harm, or has pasted too much.
const hostile = `<img src=x onerror="document.title='harmed'"><script>document.title='harmed'</script>"'` + "\u202e"

func epsilon(e float64) *float64 { return &e }

// atWork is a run in the middle of everything.
func atWork() *Run {
	r := &Run{
		Name: "patients-2026", State: Running, Epsilon: epsilon(8.7361), Budget: 10, Delta: 1e-5, Workers: 3,
		Stages:   []Stage{{"mixture", "done"}, {"fine-tune", "done"}, {"sample", "now"}, {"score", "next"}, {"evaluate and report", "next"}},
		Progress: watch.Progress{Stage: "sample", Done: 1200, Total: 5000, Unit: "images", Rate: 118, Left: 32 * time.Second},
		Notes:    []LogLine{{Time: "08:50:11", Text: "a worker was lost: the step is computed again " + hostile}},
	}
	for i := range 450 {
		x := float64(i)
		smooth := 0.14 + 0.2*math.Exp(-x/60)
		loss, clipped := smooth+0.03*math.Sin(x*1.7), 0.8+0.1*math.Cos(x)
		r.Points = append(r.Points, Point{Step: x + 5, PhaseStep: x + 1, Epsilon: epsilon(8.7361 * math.Sqrt((x+1)/450)), Loss: &loss, Smoothed: &smooth, Clipped: &clipped, Workers: 3})
	}
	for k, class := range []string{"zero", "melanoma", "Muttermal, gutartig (ohne Befund seit 2019)", hostile} {
		var row []images.Image
		for i := range mostOfClass {
			m := images.Image{C: 1, H: 28, W: 28, Pix: make([]uint8, 28*28)}
			for p := range m.Pix {
				dx, dy := float64(p%28)-14+float64(i%3), float64(p/28)-14
				m.Pix[p] = uint8(255 * math.Exp(-math.Pow(math.Hypot(dx, dy)-float64(4+2*k), 2)/6))
			}
			row = append(row, m)
		}
		picture, err := images.Strip(row, mostPixels)
		if err != nil {
			panic(err)
		}
		r.Samples = append(r.Samples, Samples{class, picture, len(row)})
	}
	return r
}

const logged = `time=2026-12-23T08:50:09.556Z level=INFO msg=begin name=demo version=0.1.0-dev device="device cpu-f32-2 (avx512), 2 cores"
time=2026-12-23T08:50:12.184Z level=WARN msg="worker lost" worker=w3 cause="no heartbeats"
time=2026-12-23T08:50:12.302Z level=INFO msg="worker joined" worker=worker-1
`

// views are what people may see, by a name for the picture.
func views() map[string]View {
	long := "synthetic-mammography-2026-second-reading-all-sites-adapter-r16x"
	crew := []Node{{Name: "c1", State: "leader"}, {Name: "c2", State: "follower"}, {Name: "c3", State: "unreachable", Wrong: true, Text: "it was heard 42 s ago"}}
	staff := []Node{{Name: "gpu-1", State: "ready", Text: "cuda-1 (H200), 41 micro-batches/s"}, {Name: "gpu-2", State: "refused", Wrong: true, Text: "its certificate has expired " + hostile}}
	jobs := []Job{
		{ID: "1f2e3d4c", Name: long, Kind: "run", State: "running", By: "ana", Submitted: 1766479800, Epsilon: epsilon(2.2), Budget: 10},
		{ID: "0a1b2c3d", Name: "next", Kind: "pretrain", State: "queued", Position: 1, By: "ben", Submitted: 1766479810},
		{ID: "99aabbcc", Name: "first", Kind: "run", State: "failed", By: "ana", Submitted: 1766400000, Text: "coordinator c1: /data/scans is not there", Epsilon: epsilon(0), Budget: 3},
		{ID: "99aabbcd", Name: "zeroth", Kind: "run", State: "complete", By: "ana", Submitted: 1766300000, Text: "5000 synthetic images, ε 9.92 of 10 spent", Epsilon: epsilon(9.92), Budget: 10},
	}
	domains := []Domain{
		{Name: "patients", Unit: "patient", Budget: 10, Delta: 1e-6, Spent: "ε 2.21", Share: .22, Runs: 2},
		{Name: "scans", Unit: "image", Budget: 3, Delta: 1e-6, Spent: "104.2 %", Share: 1.042, Runs: 9, Overdrawn: true},
	}
	failed := atWork()
	failed.Name, failed.State, failed.Text, failed.Samples, failed.Progress = long, Failed, "coordinator c1: the folder /data/scans is not there: mount it, then 'dploda start 99aabbcc'", nil, watch.Progress{}
	named := atWork()
	named.Name = long
	empty := &Run{Name: "tiny", State: Running, Budget: 10, Delta: 1e-5, Stages: []Stage{{"fine-tune", "now"}, {"sample", "next"}}, Progress: watch.Progress{Stage: "read the images"}}
	return map[string]View{
		"run":     {Name: "patients-2026", Run: atWork(), Log: LogEnd(logged), Domains: domains[:1]},
		"begun":   {Name: "tiny", Run: empty},
		"empty":   {Name: "cluster 4f5a", Cluster: true, Jobs: []Job{}, Coordinators: crew[:1]},
		"cluster": {Name: "cluster 4f5a", Cluster: true, Run: named, Jobs: jobs, Domains: domains, Coordinators: crew, Workers: staff, Log: LogEnd(logged), Trouble: []string{"replica c3 does not answer: start it again", "worker gpu-2 cannot join: its certificate has expired"}},
		"failed":  {Name: long, Cluster: true, Run: failed, Log: LogEnd(logged)},
	}
}

// faults is a script that returns what keeps a page from being read: more width than the window
// has, text of too little contrast (WCAG AA), pictures without words.
const faults = `(() => {
	const found = [], root = document.documentElement;
	if (root.scrollWidth > root.clientWidth) found.push("wider than the window by " + (root.scrollWidth - root.clientWidth));
	const rgb = (c) => c.match(/[\d.]+/g).map(Number);
	const light = (c) => { const [r, g, b] = c.slice(0, 3).map((v) => (v /= 255) <= .03928 ? v / 12.92 : ((v + .055) / 1.055) ** 2.4); return .2126 * r + .7152 * g + .0722 * b; };
	const under = (e) => { for (; e; e = e.parentElement) { const c = rgb(getComputedStyle(e).backgroundColor); if (c.length < 4 || c[3] > 0) return c; } return [255, 255, 255]; };
	for (const e of document.querySelectorAll("body *")) {
		if (![...e.childNodes].some((n) => n.nodeType === 3 && n.data.trim()) || !e.checkVisibility() || e.matches("script, style, noscript")) continue;
		const [a, b] = [light(rgb(getComputedStyle(e).color)), light(under(e))].sort((x, y) => y - x);
		if ((a + .05) / (b + .05) < 4.5) found.push("little contrast: " + e.outerHTML.slice(0, 80));
	}
	for (const e of document.querySelectorAll("polyline")) if (!/^[\d. ,-]+$/.test(e.getAttribute("points"))) found.push("a line that is none");
	for (const e of document.querySelectorAll("img")) if (!e.alt || !e.naturalWidth) found.push("a picture without words, or not shown");
	for (const e of document.querySelectorAll("main *, header *")) {
		const r = e.getBoundingClientRect();
		if (e.checkVisibility() && r.right > root.clientWidth + 1 && !e.closest(".log, .unseen")) found.push("cut off: " + e.outerHTML.slice(0, 80));
	}
	return found;
})()`

// TestPagesInABrowser: every page can be read on a phone and on a wide screen, by day and by
// night; its own style and script are let in by its policy, and nothing that people wrote is.
// DPLODA_PICTURES names a folder for pictures of the pages.
func TestPagesInABrowser(t *testing.T) {
	pages, folder := views(), os.Getenv("DPLODA_PICTURES")
	if folder == "" {
		testtier.Need(t, "opens every page four times")
	}
	tab := browser.Open(t)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		v, ok := pages[strings.Trim(r.URL.Path, "/")]
		if !ok {
			http.NotFound(w, r)
			return
		}
		content, err := v.HTML(time.Unix(1766479900, 0).UTC())
		Answer(w, content, err)
	}))
	t.Cleanup(server.Close)
	for name := range pages {
		for _, width := range []int{390, 1280} {
			for _, dark := range []bool{false, true} {
				tab.Look(width, dark)
				tab.Visit(server.URL+"/"+name, "document.querySelector('main')")
				var found []string
				if tab.Eval(faults, &found); len(found) > 0 {
					t.Errorf("%s, %d pixels wide, dark: %v: %q", name, width, dark, found)
				}
				var title, paper string
				tab.Eval("document.title", &title)
				tab.Eval("getComputedStyle(document.body).backgroundColor", &paper)
				if strings.Contains(title, "harmed") || (paper == "rgb(255, 255, 255)") == dark {
					t.Errorf("%s is called %q, on %s", name, title, paper)
				}
				if folder != "" {
					if err := os.WriteFile(filepath.Join(folder, fmt.Sprintf("%s-%d-%v.png", name, width, dark)), tab.Picture(), 0o600); err != nil {
						t.Fatal(err)
					}
				}
			}
		}
	}
}
