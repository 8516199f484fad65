// Package ring measures what joins the ranks of a step: rings over every link,
// the protocol of a run (reduce-scatter to the coordinator, parameters back),
// and what they are held against, in turn, in the same process or in one for
// each rank. Every sum is checked.
package ring

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"golang.org/x/sync/errgroup"

	"github.com/dploda/dploda/internal/device/bench"
	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/network/wire"
)

// The ways to get a sum to all who need it.
const (
	Seam   = "reduce-scatter, coordinator, broadcast" // what a run does
	Ring   = "ring all-reduce"
	Gather = "gather, broadcast" // whole vectors to the coordinator and back
	Copy   = "memcpy"            // of one vector: no network at all
)

// The links.
const (
	NATS    = "nats"     // as embedded, without TLS
	NATSTLS = "nats+tls" // as a run between processes uses it
	TCP     = "tcp"      // the least that a ring over sockets can be
	TCPTLS  = "tcp+tls"  // ringallreduce.Direct
)

type way struct{ Way, Link string }

var ways = []way{
	{Seam, NATS}, {Seam, NATSTLS},
	{Ring, NATS}, {Ring, NATSTLS}, {Ring, TCP}, {Ring, TCPTLS},
	{Gather, NATS}, {Copy, ""},
}

// roundTimeout bounds one measured round.
const roundTimeout = time.Minute

const run = "bench" // token of the subjects

// Options say what to measure.
type Options struct {
	Ranks     []int
	Megabytes []int // of 10^6 bytes of a vector of int32
	Repeat    int   // measured rounds of each way, after one that is not
	// Process starts a rank in a process of its own and returns the way to talk
	// to it; nil keeps all ranks in this process.
	Process func(ctx context.Context) (Process, error)
	Observe func(name string) // told what is measured next
}

// Row is one way at one size.
type Row struct {
	Ranks   int       `json:"ranks"`
	Bytes   int       `json:"bytes"` // of a vector
	Way     string    `json:"way"`
	Link    string    `json:"link,omitempty"`
	Seconds float64   `json:"seconds"`               // of the median round
	Rounds  []float64 `json:"rounds"`                // seconds, in the order measured
	CPU     float64   `json:"cpu_seconds,omitempty"` // processor time of the median round, if all ranks are in this process
	OverTCP float64   `json:"over_tcp"`              // times the median of the ring over TCP
	Rate    float64   `json:"gbps"`                  // 10^9 bytes of a vector a second, by the median
}

// Goal is a ratio that is aimed at.
type Goal struct {
	Name   string  `json:"name"`
	Ranks  int     `json:"ranks"`
	Bytes  int     `json:"bytes"`
	Ratio  float64 `json:"ratio"`
	ByCPU  float64 `json:"ratio_cpu,omitempty"` // of processor time: what other programs disturb less
	AtMost float64 `json:"at_most"`
	Met    bool    `json:"met"`
}

// Document is what was measured.
type Document struct {
	Command   string `json:"command"`
	Machine   string `json:"machine"`
	CPU       string `json:"cpu"`
	Go        string `json:"go"`
	Processes bool   `json:"processes"` // a process for each rank
	Repeat    int    `json:"repeat"`
	Rows      []Row  `json:"rows"`
	Goals     []Goal `json:"goals"`
}

// Measure measures all ways at all numbers of ranks and sizes.
func Measure(ctx context.Context, o Options) (*Document, error) {
	d := &Document{Command: "ring", Machine: bench.Machine(), CPU: bench.Processor(), Go: runtime.Version(), Processes: o.Process != nil, Repeat: o.Repeat}
	for _, ranks := range o.Ranks {
		if err := d.measure(ctx, o, ranks); err != nil {
			return nil, err
		}
	}
	return d, nil
}

func (d *Document) measure(ctx context.Context, o Options, ranks int) (err error) {
	c, err := openCluster(ctx, ranks, o.Process)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.close()) }()
	for _, mb := range o.Megabytes {
		if o.Observe != nil {
			o.Observe(fmt.Sprintf("%d ranks, %d MB", ranks, mb))
		}
		n := mb * 1_000_000 / 4
		times, cpu := make([][]float64, len(ways)), make([][]float64, len(ways))
		for i := range o.Repeat + 1 {
			for w, way := range ways {
				took, busy, err := c.round(ctx, way, n)
				if err != nil {
					return fmt.Errorf("%s over %s, %d ranks, %d MB: %w", way.Way, way.Link, ranks, mb, err)
				}
				if i > 0 { // the first touches memory and dials
					times[w] = append(times[w], took.Seconds())
					cpu[w] = append(cpu[w], busy.Seconds())
				}
			}
		}
		d.add(ranks, 4*n, times, cpu)
	}
	return nil
}

// add turns the times of one size into rows and goals.
func (d *Document) add(ranks, size int, times, cpu [][]float64) {
	seconds, busy := map[way]float64{}, map[way]float64{}
	for w, way := range ways {
		seconds[way] = median(times[w])
		if !d.Processes {
			busy[way] = median(cpu[w])
		}
	}
	raw := seconds[way{Ring, TCP}]
	for w, way := range ways {
		d.Rows = append(d.Rows, Row{
			Ranks: ranks, Bytes: size, Way: way.Way, Link: way.Link, Seconds: seconds[way], Rounds: times[w], CPU: busy[way],
			OverTCP: seconds[way] / raw, Rate: float64(size) / seconds[way] / 1e9,
		})
	}
	goal := func(name string, a, b way, atMost float64) {
		ratio := seconds[a] / seconds[b]
		g := Goal{Name: name, Ranks: ranks, Bytes: size, Ratio: ratio, AtMost: atMost, Met: ratio <= atMost}
		if busy[b] > 0 {
			g.ByCPU = busy[a] / busy[b]
		}
		d.Goals = append(d.Goals, g)
	}
	if size == 20_000_000 {
		goal("ring over NATS / over TCP", way{Ring, NATS}, way{Ring, TCP}, 1.6)
		goal("ring over NATS with TLS / over TCP with TLS", way{Ring, NATSTLS}, way{Ring, TCPTLS}, 1.6)
	}
	goal("a run's protocol / a full ring, NATS", way{Seam, NATS}, way{Ring, NATS}, 1)
	goal("a run's protocol / a full ring, NATS with TLS", way{Seam, NATSTLS}, way{Ring, NATSTLS}, 1)
}

func median(v []float64) float64 {
	s := slices.Sorted(slices.Values(v))
	return s[len(s)/2]
}

// cluster is a coordinator and the ranks that it talks to.
type cluster struct {
	ranks      []caller
	hubs       map[string]*hub // by link
	closers    []func()
	generation uint64
	to, from   []byte // what is copied
}

func name(rank int) string { return "w" + strconv.Itoa(rank) }

func openCluster(ctx context.Context, n int, process func(context.Context) (Process, error)) (*cluster, error) {
	c := &cluster{hubs: map[string]*hub{}}
	if err := c.open(ctx, n, process); err != nil {
		return nil, errors.Join(err, c.close())
	}
	return c, nil
}

func (c *cluster) open(ctx context.Context, n int, process func(context.Context) (Process, error)) error {
	plain, err := startPlain()
	if err != nil {
		return err
	}
	c.closers = append(c.closers, func() { stopPlain(plain) })
	secure, err := bus.StartLocal(bus.Options{Run: run, Listen: bus.Loopback})
	if err != nil {
		return err
	}
	c.closers = append(c.closers, secure.Shutdown)
	if err := c.openHubs(plain, secure); err != nil {
		return err
	}
	addresses := make([]addresses, n)
	for r := range n {
		credentials, err := secure.AddWorker(name(r))
		if err != nil {
			return err
		}
		call := caller(newLocal(nats.InProcessServer(plain)))
		if process != nil {
			p, err := process(ctx)
			if err != nil {
				return err
			}
			call = newRemote(p)
		}
		c.ranks = append(c.ranks, call)
		written, err := write(credentials)
		if err != nil {
			return err
		}
		answer := call.call(ctx, request{Open: &opening{Rank: r, Ranks: n, Plain: "nats://" + plain.Addr().String(), Credentials: written}})
		if answer.Error != "" {
			return errors.New(answer.Error)
		}
		addresses[r] = answer.Addresses
	}
	return c.all(ctx, func(r int) request {
		return request{Join: &addresses[(r+1)%n]}
	})
}

// openHubs connects a run's coordinator as runs do: it is in the server's
// process.
func (c *cluster) openHubs(plain *server.Server, secure *bus.Local) error {
	conn, err := dialPlain("", nats.InProcessServer(plain))
	if err != nil {
		return err
	}
	c.closers = append(c.closers, conn.Close)
	if c.hubs[NATS], err = newHub(conn); err != nil {
		return err
	}
	own, err := secure.Connect("bench")
	if err != nil {
		return err
	}
	c.closers = append(c.closers, own.Close)
	c.hubs[NATSTLS], err = newHub(own.Conn)
	return err
}

// all sends every rank its request at once and waits for all answers.
func (c *cluster) all(ctx context.Context, of func(rank int) request) error {
	eg, ctx := errgroup.WithContext(ctx)
	for r, rank := range c.ranks {
		eg.Go(func() error {
			if answer := rank.call(ctx, of(r)); answer.Error != "" {
				return fmt.Errorf("rank %d: %s", r, answer.Error)
			}
			return nil
		})
	}
	return eg.Wait()
}

// round measures one round: from the moment that all ranks are told to begin
// until all have what they need.
func (c *cluster) round(ctx context.Context, w way, n int) (took, busy time.Duration, err error) {
	if w.Way == Copy {
		if len(c.from) != 4*n {
			c.from, c.to = make([]byte, 4*n), make([]byte, 4*n)
		}
		start, cpu := time.Now(), bench.ProcessTime()
		copy(c.to, c.from)
		return time.Since(start), bench.ProcessTime() - cpu, nil
	}
	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()
	c.generation++
	p := plan{Way: w.Way, Link: w.Link, Generation: c.generation, Numbers: n}
	if err := c.all(ctx, func(int) request { return request{Prepare: &p} }); err != nil {
		return 0, 0, err
	}
	hub := c.hubs[w.Link]
	coordinated := w.Way != Ring
	if coordinated {
		hub.prepare(len(c.ranks), n)
	}
	start, cpu := time.Now(), bench.ProcessTime()
	eg, inside := errgroup.WithContext(ctx)
	if coordinated {
		eg.Go(func() error { return hub.serve(inside, p, len(c.ranks)) })
	}
	eg.Go(func() error { return c.all(inside, func(int) request { return request{Run: &p} }) })
	err = eg.Wait()
	took, busy = time.Since(start), bench.ProcessTime()-cpu
	if err == nil {
		err = c.all(ctx, func(int) request { return request{Check: &p} })
	}
	return took, busy, err
}

func (c *cluster) close() error {
	var errs []error
	for _, r := range c.ranks {
		errs = append(errs, r.close())
	}
	for _, f := range slices.Backward(c.closers) {
		f()
	}
	return errors.Join(errs...)
}

// total is what every number of the sum is: rank r contributes r+1.
func total(ranks int) int32 { return int32(ranks * (ranks + 1) / 2) }

var subjects = wire.Subjects{Run: run}
