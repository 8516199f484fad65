package results

import (
	"strings"
	"testing"
)

func TestTheSummarySaysHowToGetMoreImages(t *testing.T) {
	for _, direct := range []bool{false, true} {
		text := (&Report{Name: "cells", Direct: direct}).Summary("run/cells")
		if strings.Contains(text, "dploda sample --run run/cells --n") == direct {
			t.Errorf("direct %v:\n%s", direct, text)
		}
	}
}
