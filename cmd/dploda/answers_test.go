package main

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	_ "unsafe" // for go:linkname
)

//go:linkname consult github.com/dploda/dploda/dp/account.consult
var consult func(question string, compute func() float64) float64

// shareAnswers lets the hundreds of processes of one test run ask the accountant each question once between them.
// The answers lie in the temporary folder of the tests' dploda, as symbolic links, which no kill leaves half written.
func shareAnswers() {
	program, err := exec.LookPath("dploda")
	if err != nil || !strings.Contains(program, "testscript-main") {
		return
	}
	consult = func(question string, compute func() float64) float64 {
		path := filepath.Join(filepath.Dir(program), fmt.Sprintf("%x", sha256.Sum256([]byte(question))))
		text, _ := os.Readlink(path)
		answer, err := strconv.ParseFloat(text, 64)
		if err != nil {
			answer = compute()
			_ = os.Symlink(fmt.Sprint(answer), path) // another process may have been faster
		}
		return answer
	}
}
