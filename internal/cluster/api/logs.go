package api

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/system/clock"
)

// Logs copies a job's log to w. With follow it goes on until the job ends, whichever
// coordinators are there: each that is asked tells it from its beginning, and no line is
// written twice.
func (c *Client) Logs(ctx context.Context, id string, follow bool, w io.Writer) error {
	told := map[string]int{} // how often each line was written
	query := ""
	if follow {
		query = "?follow"
	}
	for {
		var broken error
		_, err := c.ask(ctx, oneByOne, func(ctx context.Context, address string) ([]byte, error) {
			resp, err := c.stream(ctx, address, jobPath(id, "/logs"+query))
			if err != nil {
				return nil, err
			}
			defer resp.Body.Close()
			broken = tell(w, resp.Body, told)
			if errors.As(broken, new(Refused)) {
				return nil, broken
			}
			return nil, nil
		})
		if err != nil || !follow || ctx.Err() != nil {
			return errors.Join(err, ctx.Err(), broken)
		}
		j, err := c.Job(ctx, id)
		if err != nil || broken == nil && j.State.Ended() {
			return err
		}
		if err := clock.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// tell writes the lines of a log that were not told yet. What w does not take is a Refused.
func tell(w io.Writer, log io.Reader, told map[string]int) error {
	seen := map[string]int{}
	for lines := bufio.NewReader(log); ; {
		line, err := lines.ReadString('\n')
		if err != nil && err != io.EOF {
			return err // what came of the last line comes again
		}
		if line != "" {
			if seen[line]++; seen[line] > told[line] {
				told[line] = seen[line]
				if _, err := io.WriteString(w, line); err != nil {
					return Refused{err}
				}
			}
		}
		if err == io.EOF {
			return nil
		}
	}
}

// OwnLog is Options.OwnLog of the coordinator that is asked, for a client of one address.
func (c *Client) OwnLog(ctx context.Context, job jobs.ID, from int64) ([]byte, error) {
	return c.round(ctx, oneByOne, func(ctx context.Context, address string) ([]byte, error) {
		resp, err := c.stream(ctx, address, jobPath(job.String(), fmt.Sprintf("/logs?here&from=%d", from)))
		if err != nil {
			return nil, err
		}
		return readBody(resp, maxReply)
	})
}
