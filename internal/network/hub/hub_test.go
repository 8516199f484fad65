package hub

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/network/hub/hubtest"
)

var weights = bytes.Repeat([]byte("weights"), 20_000)

func pipelineHub(t *testing.T) (*hubtest.Hub, *Client) {
	h := hubtest.Start(t, map[string][]byte{
		"model_index.json": []byte("{}"), "unet/config.json": []byte("hello\n"), "unet/" + weightsFile: weights,
		"scheduler/" + schedulerFile: []byte("[]"), "unet/diffusion_pytorch_model.bin": []byte("a pickle"), "modeling.py": []byte("code"),
	})
	return h, &Client{Endpoint: h.URL, Cache: t.TempDir(), Timeout: time.Minute}
}

func fetch(t *testing.T, c *Client, suffix string) (Model, error) {
	ref, err := Parse(Prefix + hubtest.Repo + suffix)
	must(t, err)
	return c.Fetch(t.Context(), ref, Base)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func refused(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) || strings.ContainsAny(err.Error(), "\n") || strings.Contains(err.Error(), "secret") {
		t.Errorf("%v, want one sentence with %q and no secret", err, want)
	}
}

func filesIn(t *testing.T, folder string) (names []string) {
	must(t, fs.WalkDir(os.DirFS(folder), ".", func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			names = append(names, path)
		}
		return err
	}))
	return names
}

func TestAModelIsDownloadedOnceIntoTheHubsLayout(t *testing.T) {
	h, c := pipelineHub(t)
	h.Token, c.Token = "secret", "secret"
	var done, total int64
	c.Progress = func(d, t int64) { done, total = d, t }
	m, err := fetch(t, c, "")
	must(t, err)
	repo := filepath.Join(c.Cache, "models--some-one--model.v1")
	if want := fmt.Sprintf("hf:%s@%s#sha256=%x", hubtest.Repo, hubtest.Commit, sha256.Sum256(weights)); m.Pinned.String() != want || m.Folder != filepath.Join(repo, "snapshots", hubtest.Commit) {
		t.Errorf("%+v", m)
	}
	if got, want := filesIn(t, m.Folder), []string{"model_index.json", "scheduler/" + schedulerFile, "unet/config.json", "unet/" + weightsFile}; !slices.Equal(got, want) {
		t.Errorf("it has %q", got)
	}
	// The name is that of 'echo hello | git hash-object --stdin'.
	if link, _ := os.Readlink(filepath.Join(m.Folder, "unet", configFile)); link != "../../../blobs/ce013625030ba8dba906f756967f9e9ca394464a" {
		t.Errorf("the link is %q", link)
	}
	if main, _ := os.ReadFile(filepath.Join(repo, "refs", "main")); string(main) != hubtest.Commit || done != total || total != int64(len(weights)) {
		t.Errorf("main is %q, progress %d of %d", main, done, total)
	}
	if name, _ := Name(m.Folder); name != Prefix+hubtest.Repo+"@"+hubtest.Commit {
		t.Errorf("its folder is called %q", name)
	}

	asked := h.Requests.Load()
	for _, suffix := range []string{"", "@" + hubtest.Commit, "#sha256=" + m.Pinned.SHA256[:16]} {
		if again, err := fetch(t, c, suffix); err != nil || again != m || h.Requests.Load() != asked {
			t.Errorf("again with %q: %v after %d requests", suffix, err, h.Requests.Load()-asked)
		}
	}
	_, err = fetch(t, c, "#sha256=0000000000000000")
	refused(t, err, "not the one that is pinned")

	path := filepath.Join(m.Folder, "unet", weightsFile)
	must(t, os.Truncate(path, 100))
	c.Offline = true
	_, err = fetch(t, c, "")
	refused(t, err, "is not whole in the cache, and HF_HUB_OFFLINE is set")
	c.Offline = false
	_, err = fetch(t, c, "")
	if content, _ := os.ReadFile(path); err != nil || !bytes.Equal(content, weights) {
		t.Errorf("a damaged blob is not replaced: %v", err)
	}
}

// TestAnotherClientsCache has no marks of absent files, and may lack the scheduler, without which
// the network would be taken for another kind.
func TestAnotherClientsCache(t *testing.T) {
	h, c := pipelineHub(t)
	m, err := fetch(t, c, "")
	must(t, err)
	must(t, os.RemoveAll(c.cacheOf(hubtest.Repo).path(".no_exist")))
	h.Close()
	_, err = fetch(t, c, "")
	must(t, err)
	must(t, os.RemoveAll(filepath.Join(m.Folder, "scheduler")))
	_, err = fetch(t, c, "")
	refused(t, err, "cannot be reached")
	refused(t, err, "'hf download "+hubtest.Repo+" --revision main --local-dir FOLDER'")
}

func TestFailuresLeaveNoWeights(t *testing.T) {
	for want, spoil := range map[string]func(*hubtest.Hub, *Client){
		"HF_HUB_OFFLINE is set": func(_ *hubtest.Hub, c *Client) { c.Offline = true },
		"IMPLICIT_TOKEN is set": func(h *hubtest.Hub, c *Client) { h.Token, c.Token, c.Anonymous = "secret", "secret", true },
		"is no address":         func(_ *hubtest.Hub, c *Client) { c.Endpoint = "secret" },
		"pickled weights only":  func(h *hubtest.Hub, _ *Client) { delete(h.Files, "unet/"+weightsFile) },
		"came with another hash": func(h *hubtest.Hub, _ *Client) {
			h.Large = func(w http.ResponseWriter, _ *http.Request, b []byte) { w.Write(bytes.ToUpper(b)) }
		},
		"unexpected EOF": func(h *hubtest.Hub, _ *Client) {
			h.Large = func(w http.ResponseWriter, _ *http.Request, b []byte) {
				w.Header().Set("Content-Length", fmt.Sprint(len(b)))
				w.Write(b[:len(b)/2])
			}
		},
		"silent for": func(h *hubtest.Hub, c *Client) {
			c.Timeout = 200 * time.Millisecond
			h.Large = func(_ http.ResponseWriter, r *http.Request, _ []byte) { <-r.Context().Done() }
		},
	} {
		h, c := pipelineHub(t)
		spoil(h, c)
		_, err := fetch(t, c, "")
		refused(t, err, want)
		for _, name := range filesIn(t, c.Cache) {
			if !strings.Contains(name, ".no_exist") && strings.HasSuffix(name, weightsFile) || strings.HasSuffix(name, fmt.Sprintf("%x", sha256.Sum256(weights))) {
				t.Errorf("%s: %s is left", want, name)
			}
		}
		if c.Offline && h.Requests.Load() > 0 {
			t.Error("offline, the hub was asked")
		}
	}
}

func TestFromEnvironment(t *testing.T) {
	home := t.TempDir()
	for _, name := range []string{endpointVariable, tokenVariable, tokenPathVariable, anonymousVariable, offlineVariable, legacyOfflineVariable, homeVariable, cacheVariable, legacyCacheVariable, timeoutVariable, "XDG_CACHE_HOME"} {
		t.Setenv(name, "")
	}
	t.Setenv("HOME", home)
	must(t, write(filepath.Join(home, "hf", "token"), "from-file\n"))
	want := Client{Endpoint: "https://huggingface.co", Cache: home + "/.cache/huggingface/hub", Timeout: 10 * time.Second, Retries: 5, Backoff: time.Second}
	for _, step := range []struct {
		name, value string
		change      func()
	}{
		{offlineVariable, "0", func() {}},
		{"XDG_CACHE_HOME", "/xdg", func() { want.Cache = "/xdg/huggingface/hub" }},
		{homeVariable, "~/hf", func() { want.Cache, want.Token = home+"/hf/hub", "from-file" }},
		{legacyCacheVariable, "/legacy", func() { want.Cache = "/legacy" }},
		{cacheVariable, "/models", func() { want.Cache = "/models" }},
		{tokenVariable, "given", func() { want.Token = "given" }},
		{anonymousVariable, "1", func() { want.Anonymous = true }},
		{offlineVariable, "", func() {}},
		{legacyOfflineVariable, "1", func() { want.Offline = true }},
		{offlineVariable, "0", func() { want.Offline = false }},
		{offlineVariable, "true", func() { want.Offline = true }},
		{endpointVariable, "https://mirror.example/", func() { want.Endpoint = "https://mirror.example" }},
		{timeoutVariable, "300", func() { want.Timeout = 5 * time.Minute }},
	} {
		t.Setenv(step.name, step.value)
		step.change()
		if got, err := FromEnvironment(); err != nil || fmt.Sprint(*got) != fmt.Sprint(want) {
			t.Errorf("with %s: %+v, %v", step.name, got, err)
		}
	}
}

// FuzzParse: whatever is accepted stays inside the cache, and is written as it is read.
func FuzzParse(f *testing.F) {
	for _, text := range []string{"hf:google/ddpm-cifar10-32", "hf:a/b@refs/pr/1#sha256=0123456789abcdef", "hf:../b", "hf:a/b@../../c", "hf:a--b/c", "hf:a"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		ref, err := Parse(text)
		if err != nil {
			return
		}
		if again, err := Parse(ref.String()); err != nil || again != ref || strings.Contains(text, "..") || strings.Contains(text, "--") || !filepath.IsLocal(ref.Revision) {
			t.Errorf("%q is %+v", text, ref)
		}
	})
}

func TestVariantsAndShards(t *testing.T) {
	const half, index = "unet/diffusion_pytorch_model.fp16.safetensors", "unet/" + weightsFile + ".index.json"
	h, c := pipelineHub(t)
	delete(h.Files, "unet/"+weightsFile)
	h.Files[half] = weights
	m, err := fetch(t, c, fmt.Sprintf("#sha256=%x", sha256.Sum256(weights)))
	if must(t, err); !slices.Contains(filesIn(t, m.Folder), half) {
		t.Errorf("it has %q", filesIn(t, m.Folder))
	}

	c.Cache = t.TempDir()
	h.Files[index] = []byte(`{"weight_map": {"a": "1.safetensors", "b": "2.safetensors"}}`)
	h.Files["unet/1.safetensors"] = []byte("one")
	_, err = fetch(t, c, "")
	refused(t, err, "lacks the shard unet/2.safetensors")
	h.Files["unet/2.safetensors"], h.Files["unet/"+weightsFile], h.Files[configFile] = []byte("two"), []byte("stale"), []byte("{}")
	m, err = fetch(t, c, "")
	must(t, err)
	if got := filesIn(t, m.Folder); slices.Contains(got, half) || slices.Contains(got, "unet/"+weightsFile) || slices.Contains(got, configFile) || !slices.Contains(got, "unet/2.safetensors") {
		t.Errorf("it has %q", got)
	}

	must(t, os.Remove(filepath.Join(m.Folder, "unet", "2.safetensors")))
	h.Files["unet/2.safetensors"] = []byte("changed")
	_, err = fetch(t, c, "#sha256="+m.Pinned.SHA256)
	refused(t, err, "not the one that is pinned")
}
