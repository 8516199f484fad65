package results

import (
	"bytes"
	"image"
	"image/png"
	"os"
	"path/filepath"
	"testing"

	"github.com/dploda/dploda/internal/testkit/browser"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// narrowFaults lists words that stand on two lines, and pictures whose labels have shrunk.
const narrowFaults = `(() => {
	const found = [], texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
	while (texts.nextNode()) {
		for (const word of texts.currentNode.data.matchAll(/\b[A-Za-z]{2,20}\b/g)) {
			const range = new Range();
			range.setStart(texts.currentNode, word.index);
			range.setEnd(texts.currentNode, word.index + word[0].length);
			const boxes = [...range.getClientRects()]; // a styled first letter has its own, on the same line
			if (boxes.some(b => b.top > boxes[0].top + boxes[0].height / 2)) found.push("broken: " + word[0]);
		}
	}
	for (const e of document.images) if (!e.naturalWidth || e.width < Math.max(80, e.naturalWidth)) found.push("shrunk: " + e.alt);
	if (document.documentElement.scrollWidth > 390) found.push("the page is too wide");
	return found;
})()`

func TestReportOnAPhone(t *testing.T) {
	testtier.Need(t, "opens a browser")
	r, s := hostileReport(t, true)
	r.Device = "device cpu-f32-4 (avx2), 2 cores, with 3 worker processes"
	r.Gallery = NewGallery(noiseOf(t, 36*len(hostile), 32, hostile), 36)
	r.Parts, r.History = []Part{{"mixture", 4}, {"finetune", 6}}, &History{WorkersLost: 1}
	var picture bytes.Buffer
	if err := png.Encode(&picture, image.NewGray(image.Rect(0, 0, 1032, 634))); err != nil {
		t.Fatal(err)
	}
	content, err := r.HTML(s, map[string][]byte{SamplesFile: picture.Bytes(), ConfusionFile: picture.Bytes()})
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), PageFile)
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	tab := browser.Open(t)
	tab.Look(390, false)
	tab.Visit("file://"+path, "document.images.length && [...document.images].every(e => e.complete)")
	var found []string
	if tab.Eval(narrowFaults, &found); len(found) > 0 {
		t.Error(found)
	}
}
