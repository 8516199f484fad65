// Package ringallreduce sums vectors over a ring of ranks.
//
// A vector of n numbers is cut into as many segments as there are ranks. In the
// reduce-scatter, segment s starts at rank s and travels round the ring; every
// rank adds its own numbers and passes the partial sum on, so that after N-1
// hops rank (s-1) mod N holds the finished segment. In the all-gather the
// finished segments travel round once more (Patarasuk, Yuan, "Bandwidth optimal
// all-reduce algorithms for clusters of workstations", JPDC 69(2), 2009).
// Segments travel in chunks and a chunk is passed on as soon as it is summed, so
// the numbers in flight towards one rank never exceed its vector: the ring needs
// no further flow control.
//
// Integers wrap, so their sums are the same for any number of ranks and any
// order. Float32 sums are added in the order of the ranks from the segment's
// first on: the same for any timing, not for another number of ranks.
//
// Ring is the pure core: Step(chunk) → effects, without goroutines, clock or
// network. Run is the thin shell that moves its chunks over a Link: the message
// bus (Mailbox), or mutual-TLS TCP from neighbour to neighbour (Direct). A Link is
// the one place where chunks leave a process; workers wrap either with one that
// seals (package seal), which changes nothing else.
//
// A generation is one try at a sum with a fixed ring of ranks. A rank that dies leaves its neighbours waiting, and
// Run has no timeout. The caller must therefore watch the ranks, cancel the context of each, and start a new
// generation. Duplicates, garbage, and chunks of other generations or attempts are ignored.
package ringallreduce
