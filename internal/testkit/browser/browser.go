// Package browser opens pages in a headless Chromium, for tests.
package browser

import (
	"context"
	"errors"
	"os/exec"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/device"
	"github.com/chromedp/chromedp/kb"
)

// Tab is a page in a browser of its own, which ends with the test.
type Tab struct {
	t   testing.TB
	ctx context.Context
}

// deadline is for one thing that the browser is asked for, on a machine that is busy.
const deadline = 30 * time.Second

// Open starts the machine's Chromium. The test is skipped where there is none.
func Open(t testing.TB) *Tab {
	t.Helper()
	ctx, end := chromedp.NewContext(context.Background())
	t.Cleanup(end)
	if err := chromedp.Do(ctx); errors.Is(err, exec.ErrNotFound) {
		t.Skip("there is no Chromium on PATH: the page is not looked at in a browser")
	} else if err != nil {
		t.Fatal(err)
	}
	return &Tab{t, ctx}
}

func (b *Tab) try[T any](a chromedp.Action[T]) (T, error) {
	ctx, cancel := context.WithTimeout(b.ctx, deadline)
	defer cancel()
	return chromedp.Run(ctx, a)
}

func (b *Tab) do[T any](a chromedp.Action[T]) T {
	b.t.Helper()
	result, err := b.try(a)
	if err != nil {
		b.t.Fatal(err)
	}
	return result
}

func (b *Tab) call[P, R any](command cdp.Command[P, R], params P) {
	b.t.Helper()
	b.do(func(ctx context.Context, _ *chromedp.Target) (R, error) { return chromedp.Call(ctx, command, params) })
}

// Visit opens an address and waits until condition, an expression of JavaScript, is true there.
func (b *Tab) Visit(address, condition string) {
	b.t.Helper()
	b.call(page.Navigate, page.NavigateParams{URL: address})
	b.Until(condition)
}

// Until waits until a condition holds.
func (b *Tab) Until(condition string) {
	b.t.Helper()
	for end := time.Now().Add(deadline); ; time.Sleep(50 * time.Millisecond) {
		// While a page gives way to the next one nothing can be asked.
		if holds, _ := b.try(chromedp.Evaluate[bool]("document.readyState === 'complete' && !!(" + condition + ")")); holds {
			return
		}
		if time.Now().After(end) {
			shown, _ := b.try(chromedp.Evaluate[string]("location.href + '\\n' + document.documentElement.outerHTML.slice(0, 4000)"))
			b.t.Fatalf("%s does not hold within %v: %s", condition, deadline, shown)
		}
	}
}

// Eval stores the value of an expression on the page, which may be a promise.
func (b *Tab) Eval[T any](expression string, to *T) {
	b.t.Helper()
	*to = b.do(chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
}

// Look sets the window's width in pixels, and whether its user likes dark pages.
func (b *Tab) Look(width int, dark bool) {
	b.t.Helper()
	scheme := "light"
	if dark {
		scheme = "dark"
	}
	b.do(chromedp.Emulate(device.Info{Width: int64(width), Height: 900, Scale: 1, Mobile: width < 600}))
	b.call(emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}})
}

// Scripts says whether pages may run any.
func (b *Tab) Scripts(allowed bool) {
	b.t.Helper()
	b.call(emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: !allowed})
}

// Tabulate presses the tabulator key.
func (b *Tab) Tabulate() { b.do(chromedp.KeyEvent(kb.Tab)) }

// Print returns the page as a PDF file, on paper of this size in inches.
func (b *Tab) Print(width, height float64) []byte {
	b.t.Helper()
	return b.do(func(ctx context.Context, _ *chromedp.Target) ([]byte, error) {
		printed, err := chromedp.Call(ctx, page.PrintToPDF, page.PrintToPDFParams{PaperWidth: width, PaperHeight: height})
		return printed.Data, err
	})
}

// Picture returns the whole page as a PNG file.
func (b *Tab) Picture() []byte { return b.do(chromedp.FullScreenshot(100)) }
