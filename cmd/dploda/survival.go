package main

import (
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/format/terminal"
)

// survival says whether a job that needs so many workers goes on when any one machine dies.
// Coordinators with one host share a machine; workers count as one each.
func survival(s api.Status, found findings, minWorkers int) string {
	if causes := weakPoints(s, found, minWorkers); causes != nil {
		return "WARNING: the job does not survive the loss of one machine, and would wait for it: " + strings.Join(causes, "; ")
	}
	return "the job survives the loss of any one machine"
}

func weakPoints(s api.Status, found findings, minWorkers int) (causes []string) {
	hasImages := func(name string) bool {
		return !slices.ContainsFunc(found, func(n api.NodeImages) bool { return n.Name == name && slices.Contains(lacking, n.State) })
	}
	voting, able := map[string]int{}, map[string]int{} // coordinators, by host
	for _, r := range s.Replicas {
		host, _, _ := net.SplitHostPort(r.Address)
		if r.Role == api.Leads || r.Role == api.Follows {
			voting[host]++
			if hasImages(r.Name) {
				able[host]++
			}
		}
	}
	up, most := 0, 0
	for _, n := range voting {
		up, most = up+n, max(most, n)
	}
	switch majority := len(s.Replicas)/2 + 1; {
	case len(s.Replicas) < 3:
		causes = append(causes, fmt.Sprintf("the cluster has %s, and that takes 3", terminal.Count(len(s.Replicas), "coordinator")))
	case up <= majority:
		causes = append(causes, fmt.Sprintf("%d of the %d coordinators are up, and %d are needed", up, len(s.Replicas), majority))
	case up-most < majority:
		causes = append(causes, fmt.Sprintf("%d of the %d coordinators are on one machine", most, len(s.Replicas)))
	case len(able) < 2:
		causes = append(causes, "only one coordinator's machine has the images")
	}
	workers := len(s.Away)
	for _, w := range s.Workers {
		if w.State != api.WorkerEvicted && w.State != api.WorkerRefused && !w.SamplingOnly && hasImages(w.Name) {
			workers++
		}
	}
	if workers <= minWorkers {
		causes = append(causes, fmt.Sprintf("%s can compute it, and it needs %d", terminal.Count(workers, "worker"), minWorkers))
	}
	return causes
}
