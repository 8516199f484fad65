package admin

import (
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// Loss is why a worker was lost: its cause's class, for its own words could be
// anything.
type Loss int

// The classes of causes.
const (
	LostConnection Loss = iota // the broker saw it go
	LostSilent                 // heartbeats stayed away
	LostLeft                   // it left by itself
	LostFailed                 // it reported a failure
	LostEvicted                // it sent what it may not send
	losses
)

var lossNames = [losses]string{"connection", "silent", "left", "failed", "evicted"}

var jobStateNames = [...]string{"queued", "running", "stopping", "complete", "failed", "stopped"}

const jobStates = len(jobStateNames)

// CountJob adds one to Jobs. It panics unless state is one of jobs.State.
func (c *Coordinator) CountJob(state string) { c.Jobs[slices.Index(jobStateNames[:], state)]++ }

// WorkerPhase is what a worker is at.
type WorkerPhase int

// The phases of a worker.
const (
	PhaseLobby   WorkerPhase = iota // no job
	PhasePrepare                    // reads images, base and state
	PhaseReady                      // takes part
	workerPhases
)

var workerPhaseNames = [workerPhases]string{"lobby", "prepare", "ready"}

// Coordinator is what a coordinator shows in numbers. Each is a count of steps,
// charges, messages of the ledger, processes or bytes of released files, and
// depends on no example, no batch's size and no value before its noise.
type Coordinator struct {
	Leader            bool
	Term              uint64
	LastIndex         uint64
	CommitIndex       uint64
	Replicas          int // voters in the configuration
	ReplicasReachable int // this one included; known to the leader
	WorkersReady      int
	WorkersMinimum    int // of the running job; 0 without one
	WorkersJoined     uint64
	WorkersLost       [losses]uint64
	BusViolations     uint64 // messages that a node's permissions forbid
	Steps             uint64 // committed, of all runs in the ledger
	Charges           uint64 // accepted, of all runs in the ledger
	ReserveUsed       uint64 // charges beyond the steps of the running job
	Reserve           uint64 // charges that the running job may spend beyond its steps
	Epsilon           float64
	EpsilonBudget     float64
	CheckpointAt      time.Time // the last durable one; zero without one
	Jobs              [jobStates]uint64
	WorkWaiting       int    // jobs that run or are queued
	BlobBytes         uint64 // of this replica's content-addressed files
	Expires           time.Time
}

// Worker is what a worker shows in numbers, under Coordinator's rule.
type Worker struct {
	Connected bool
	Phase     WorkerPhase
	Expires   time.Time
}

// scrapeEvery is how often the numbers that are shown change. Whoever could ask
// every millisecond could time single steps, and a step takes longer when its
// sample is larger.
const scrapeEvery = 10 * time.Second

// Metrics holds the numbers of one process. Its methods may be called from any goroutine.
type Metrics struct {
	now     func() time.Time
	started time.Time
	version string
	role    string

	mu          sync.Mutex
	coordinator Coordinator
	worker      Worker
	shown       []*dto.MetricFamily
	shownAt     time.Time
}

// NewCoordinatorMetrics returns the numbers of a coordinator of this version of
// the program.
func NewCoordinatorMetrics(version string) *Metrics { return newMetrics("coordinator", version) }

// NewWorkerMetrics returns the numbers of a worker.
func NewWorkerMetrics(version string) *Metrics { return newMetrics("worker", version) }

func newMetrics(role, version string) *Metrics {
	return &Metrics{now: time.Now, started: time.Now(), version: version, role: role}
}

// Coordinator changes a coordinator's numbers. change does not wait.
func (m *Metrics) Coordinator(change func(*Coordinator)) {

	m.mu.Lock()
	defer m.mu.Unlock()
	change(&m.coordinator)
}

// Worker changes a worker's numbers. change does not wait.
func (m *Metrics) Worker(change func(*Worker)) {

	m.mu.Lock()
	defer m.mu.Unlock()
	change(&m.worker)
}

// gatherer returns the numbers as families, the same for scrapeEvery.
//
// The registry is one of our own: the library's default one has the Go runtime's
// and the process's collectors, whose CPU seconds, allocations, pauses and
// resident bytes grow with what a step computes.
func (m *Metrics) gatherer() prometheus.Gatherer {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collector{m})
	return prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		m.mu.Lock()
		defer m.mu.Unlock()
		if now := m.now(); m.shown == nil || now.Sub(m.shownAt) >= scrapeEvery {
			families, err := registry.Gather()
			if err != nil {
				return nil, err
			}
			m.shown, m.shownAt = families, now
		}
		return m.shown, nil
	})
}

// collector turns the numbers into the library's; m.mu is held.
type collector struct{ m *Metrics }

// Describe sends nothing: what is collected depends on the role.
func (collector) Describe(chan<- *prometheus.Desc) {}

func (c collector) Collect(to chan<- prometheus.Metric) {
	s := sink{to}
	s.gauge("dploda_start_time_seconds", "When this process started, in Unix time.", seconds(c.m.started))
	s.labelled(prometheus.GaugeValue, "dploda_build_info", "1, labelled by version, Go version and role.",
		[]string{"version", "goversion", "role"}, 1, c.m.version, runtime.Version(), c.m.role)
	if c.m.role == "worker" {
		s.worker(c.m.worker)
	} else {
		s.coordinator(c.m.coordinator)
	}
}

type sink struct{ to chan<- prometheus.Metric }

func (s sink) coordinator(n Coordinator) {
	s.gauge("dploda_is_leader", "1 on the leader, else 0.", truth(n.Leader))
	s.gauge("dploda_raft_term", "The raft term.", float64(n.Term))
	s.gauge("dploda_raft_last_index", "The last index of the raft log.", float64(n.LastIndex))
	s.gauge("dploda_raft_commit_index", "The last committed index of the raft log.", float64(n.CommitIndex))
	s.gauge("dploda_replicas", "Voting coordinators in the configuration.", float64(n.Replicas))
	s.gauge("dploda_replicas_reachable", "Voting coordinators that the leader reaches, itself included.", float64(n.ReplicasReachable))
	s.gauge("dploda_workers_ready", "Workers that take part.", float64(n.WorkersReady))
	s.gauge("dploda_workers_minimum", "Workers below which the running job waits.", float64(n.WorkersMinimum))
	s.counter("dploda_workers_joined_total", "Workers that joined.", n.WorkersJoined)
	for i, name := range lossNames {
		s.labelled(prometheus.CounterValue, "dploda_workers_lost_total", "Workers lost, by the class of the cause.", []string{"cause"}, float64(n.WorkersLost[i]), name)
	}
	s.counter("dploda_bus_violations_total", "Messages refused because a node's permissions forbid them.", n.BusViolations)
	s.counter("dploda_steps_total", "Steps committed, of all runs in the ledger.", n.Steps)
	s.counter("dploda_charges_total", "Privacy charges accepted, of all runs in the ledger.", n.Charges)
	s.gauge("dploda_reserve_charges_used", "Charges of the running job beyond its steps.", float64(n.ReserveUsed))
	s.gauge("dploda_reserve_charges", "Charges that the running job may spend beyond its steps.", float64(n.Reserve))
	s.gauge("dploda_epsilon_spent", "Epsilon that the running job has spent, by the ledger.", n.Epsilon)
	s.gauge("dploda_epsilon_budget", "Epsilon that the running job may spend.", n.EpsilonBudget)
	s.gauge("dploda_checkpoint_last_timestamp_seconds", "When the last checkpoint became durable, in Unix time; 0 without one.", seconds(n.CheckpointAt))
	for i, name := range jobStateNames {
		s.labelled(prometheus.GaugeValue, "dploda_jobs", "Jobs in the queue, by state.", []string{"state"}, float64(n.Jobs[i]), name)
	}
	s.gauge("dploda_work_waiting", "Jobs that run or are queued, and so need workers.", float64(n.WorkWaiting))
	s.gauge("dploda_blob_bytes", "Bytes of this replica's content-addressed files.", float64(n.BlobBytes))
	s.expiry(n.Expires)
}

func (s sink) worker(n Worker) {
	s.gauge("dploda_worker_connected", "1 while a leader has taken this worker in, else 0.", truth(n.Connected))
	for i, name := range workerPhaseNames {
		s.labelled(prometheus.GaugeValue, "dploda_worker_phase", "1 for the phase that the worker is in.", []string{"phase"}, truth(n.Phase == WorkerPhase(i)), name)
	}
	s.expiry(n.Expires)
}

func (s sink) expiry(t time.Time) {
	s.gauge("dploda_certificate_expiry_timestamp_seconds", "When this node's certificate expires, in Unix time.", seconds(t))
}

func (s sink) gauge(name, help string, value float64) {
	s.labelled(prometheus.GaugeValue, name, help, nil, value)
}

func (s sink) counter(name, help string, value uint64) {
	s.labelled(prometheus.CounterValue, name, help, nil, float64(value))
}

func (s sink) labelled(kind prometheus.ValueType, name, help string, labels []string, value float64, values ...string) {
	s.to <- prometheus.MustNewConstMetric(prometheus.NewDesc(name, help, labels, nil), kind, value, values...)
}

func truth(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

func seconds(t time.Time) float64 {
	if t.IsZero() {
		return 0
	}
	return float64(t.Unix())
}
