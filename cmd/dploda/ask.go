package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"

	"golang.org/x/term"
)

// canAsk reports whether somebody can answer a question. A Jupyter kernel gives its commands a terminal, but no keyboard.
func canAsk() bool {
	return term.IsTerminal(int(os.Stdin.Fd())) && term.IsTerminal(int(os.Stderr.Fd())) && os.Getenv("JPY_PARENT_PID") == ""
}

// A dialogue asks questions at a terminal. After an error, all answers are empty.
type dialogue struct {
	ctx   context.Context
	lines *bufio.Scanner
	out   io.Writer
	err   error
}

func newDialogue(ctx context.Context, in io.Reader, out io.Writer) *dialogue {
	return &dialogue{ctx: ctx, lines: bufio.NewScanner(in), out: out}
}

// ask repeats a prompt until the answer is valid.
func (d *dialogue) ask(prompt string, valid func(string) bool) string {
	for d.err == nil {
		fmt.Fprint(d.out, prompt, " ")
		scanned := make(chan bool, 1)
		go func() { scanned <- d.lines.Scan() }() // a read cannot be interrupted; the process ends with ctx
		select {
		case <-d.ctx.Done():
			d.err = d.ctx.Err()
		case ok := <-scanned:
			if answer := strings.TrimSpace(d.lines.Text()); !ok {
				d.err = io.EOF
			} else if valid(answer) {
				return answer
			}
		}
	}
	return ""
}

// word asks for one of some words, which its first letter stands for too.
func (d *dialogue) word(prompt string, words ...string) (chosen string) {
	d.ask(prompt, func(answer string) bool {
		for _, word := range words {
			if strings.EqualFold(answer, word) || strings.EqualFold(answer, word[:1]) {
				chosen = word
			}
		}
		return chosen != ""
	})
	return chosen
}

// number asks for one from 1 to most.
func (d *dialogue) number(prompt string, most int) int {
	n, _ := strconv.Atoi(d.ask(prompt, func(answer string) bool {
		n, err := strconv.Atoi(answer)
		return err == nil && n >= 1 && n <= most
	}))
	return n
}

// confirm asks until the answer is yes or no.
func confirm(ctx context.Context, in io.Reader, out io.Writer, question string) (bool, error) {
	d := newDialogue(ctx, in, out)
	yes := d.word(question+" [y/n]", "yes", "no") == "yes"
	return yes, d.err
}
