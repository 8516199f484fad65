package main

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

func TestTheProgramLinksNoDevelopersTool(t *testing.T) {
	out, err := exec.CommandContext(t.Context(), "go", "list", "-deps", ".").Output()
	if err != nil || !strings.Contains(string(out), "/dp/clip\n") {
		t.Fatalf("%s%v", out, err)
	}
	for _, pkg := range regexp.MustCompile(`(?m)^github.com/dploda/dploda/(tools.*|.*/(testkit|testfiles|lint|conformance)\b.*|.*test)$`).FindAllString(string(out), -1) {
		t.Errorf("the program links %s", pkg)
	}
}
