// Package browser opens pages in a headless Chromium, for tests.
package browser

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"testing"
	"time"
)

// Tab is a page in a browser of its own, which ends with the test. It speaks the DevTools
// protocol over pipes: messages of JSON, each ended by a zero byte.
type Tab struct {
	t       testing.TB
	to      io.Writer
	session string

	mu      sync.Mutex
	last    int
	answers map[int]chan answer
}

type answer struct {
	ID     int             `json:"id"`
	Result json.RawMessage `json:"result"`
	Error  *struct {
		Message string `json:"message"`
	} `json:"error"`
}

// deadline is for one thing that the browser is asked for, on a machine that is busy.
const deadline = 30 * time.Second

// Open starts the Chromium on PATH. The test is skipped where there is none.
func Open(t testing.TB) *Tab {
	t.Helper()
	path := ""
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome"} {
		if found, err := exec.LookPath(name); err == nil && path == "" {
			path = found
		}
	}
	if path == "" {
		t.Skip("there is no Chromium on PATH: the page is not looked at in a browser")
	}
	flags := []string{"--headless", "--remote-debugging-pipe", "--disable-gpu", "--disable-quic", "--no-first-run",
		"--disable-background-networking", "--disable-component-update", "--disable-sync", "--user-data-dir=" + t.TempDir()}
	if os.Geteuid() == 0 {
		flags = append(flags, "--no-sandbox") // without it Chromium does not start as root
	}
	in, to := pipe(t)
	from, out := pipe(t)
	cmd := exec.Command(path, append(flags, "about:blank")...)
	cmd.ExtraFiles = []*os.File{in, out} // which it knows as 3 and 4
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	in.Close()
	out.Close()
	b := &Tab{t: t, to: to, answers: map[int]chan answer{}}
	done := make(chan struct{})
	go func() { defer close(done); b.read(from) }()
	t.Cleanup(func() {
		ended := time.AfterFunc(deadline, func() { _ = cmd.Process.Kill() })
		_, _ = b.ask("Browser.close", nil)
		_ = cmd.Wait()
		ended.Stop()
		to.Close()
		<-done
		from.Close()
	})
	var target struct{ TargetID, SessionID string }
	b.do("Target.createTarget", map[string]any{"url": "about:blank"}, &target)
	b.do("Target.attachToTarget", map[string]any{"targetId": target.TargetID, "flatten": true}, &target)
	b.session = target.SessionID
	return b
}

func pipe(t testing.TB) (r, w *os.File) {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	return r, w
}

func (b *Tab) read(from io.Reader) {
	messages := bufio.NewScanner(from)
	messages.Buffer(nil, 64<<20)
	messages.Split(func(data []byte, _ bool) (int, []byte, error) {
		if i := bytes.IndexByte(data, 0); i >= 0 {
			return i + 1, data[:i], nil
		}
		return 0, nil, nil
	})
	for messages.Scan() {
		var a answer
		if json.Unmarshal(messages.Bytes(), &a) != nil || a.ID == 0 {
			continue // an event
		}
		b.mu.Lock()
		to := b.answers[a.ID]
		delete(b.answers, a.ID)
		b.mu.Unlock()
		if to != nil {
			to <- a
		}
	}
}

func (b *Tab) ask(method string, params any) (json.RawMessage, error) {
	b.mu.Lock()
	b.last++
	id, to := b.last, make(chan answer, 1)
	b.answers[id] = to
	message, err := json.Marshal(struct {
		ID      int    `json:"id"`
		Method  string `json:"method"`
		Params  any    `json:"params,omitempty"`
		Session string `json:"sessionId,omitempty"`
	}{id, method, params, b.session})
	if err == nil {
		_, err = b.to.Write(append(message, 0))
	}
	b.mu.Unlock()
	if err != nil {
		return nil, err
	}
	select {
	case a := <-to:
		if a.Error != nil {
			return nil, fmt.Errorf("%s: %s", method, a.Error.Message)
		}
		return a.Result, nil
	case <-time.After(deadline):
		return nil, fmt.Errorf("%s: no answer within %v", method, deadline)
	}
}

func (b *Tab) do(method string, params, result any) {
	b.t.Helper()
	content, err := b.ask(method, params)
	if err == nil && result != nil {
		err = json.Unmarshal(content, result)
	}
	if err != nil {
		b.t.Fatal(err)
	}
}

// Visit opens an address and waits until condition, an expression of JavaScript, is true there.
func (b *Tab) Visit(address, condition string) {
	b.t.Helper()
	b.do("Page.navigate", map[string]any{"url": address}, nil)
	b.Until(condition)
}

// Until waits until a condition holds.
func (b *Tab) Until(condition string) {
	b.t.Helper()
	for end := time.Now().Add(deadline); ; time.Sleep(50 * time.Millisecond) {
		// While a page gives way to the next one nothing can be asked.
		if holds, err := b.eval("document.readyState === 'complete' && !!(" + condition + ")"); err == nil && string(holds) == "true" {
			return
		}
		if time.Now().After(end) {
			page, _ := b.eval("location.href + '\\n' + document.documentElement.outerHTML.slice(0, 4000)")
			b.t.Fatalf("%s does not hold within %v: %s", condition, deadline, page)
		}
	}
}

// Eval is the value of an expression on the page, which may be a promise.
func (b *Tab) Eval(expression string, to any) {
	b.t.Helper()
	value, err := b.eval(expression)
	if err == nil {
		err = json.Unmarshal(value, to)
	}
	if err != nil {
		b.t.Fatalf("%s: %v", expression, err)
	}
}

func (b *Tab) eval(expression string) (json.RawMessage, error) {
	content, err := b.ask("Runtime.evaluate", map[string]any{"expression": expression, "returnByValue": true, "awaitPromise": true})
	if err != nil {
		return nil, err
	}
	var r struct {
		Result    struct{ Value json.RawMessage }
		Exception *struct{ Text string } `json:"exceptionDetails"`
	}
	if err := json.Unmarshal(content, &r); err != nil {
		return nil, err
	}
	if r.Exception != nil {
		return nil, fmt.Errorf("%s", content)
	}
	return r.Result.Value, nil
}

// Look sets the window's width in pixels, and whether its user likes dark pages.
func (b *Tab) Look(width int, dark bool) {
	b.t.Helper()
	scheme := "light"
	if dark {
		scheme = "dark"
	}
	b.do("Emulation.setDeviceMetricsOverride", map[string]any{"width": width, "height": 900, "deviceScaleFactor": 1, "mobile": width < 600}, nil)
	b.do("Emulation.setEmulatedMedia", map[string]any{"features": []map[string]string{{"name": "prefers-color-scheme", "value": scheme}}}, nil)
}

// Scripts says whether pages may run any.
func (b *Tab) Scripts(allowed bool) {
	b.t.Helper()
	b.do("Emulation.setScriptExecutionDisabled", map[string]any{"value": !allowed}, nil)
}

// Tabulate presses the tabulator key.
func (b *Tab) Tabulate() {
	b.t.Helper()
	for _, kind := range []string{"keyDown", "keyUp"} {
		b.do("Input.dispatchKeyEvent", map[string]any{"type": kind, "key": "Tab", "code": "Tab", "windowsVirtualKeyCode": 9}, nil)
	}
}

// Picture is the whole page as a PNG file.
func (b *Tab) Picture() []byte {
	b.t.Helper()
	var picture struct{ Data []byte }
	b.do("Page.captureScreenshot", map[string]any{"captureBeyondViewport": true}, &picture)
	return picture.Data
}
