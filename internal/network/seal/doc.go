// Package seal keeps from the message bus what passes through it: every message
// between a coordinator and its workers is sealed or signed by their identities
// (package certs), so that whoever runs or taps the bus can delay and drop, and
// nothing else.
//
// A session's control messages are sealed with keys that the worker's signed
// Hello and the coordinator's signed Welcome agree on. A generation's private
// data (a share's ids and draw key, partial sums, finished segments) have keys
// of that generation alone: the worker publishes signed prekeys ahead, the
// coordinator takes one for each rank, makes a key of its own, and tells each
// rank its neighbours' prekeys. From every X25519 agreement HKDF-SHA256 derives
// an AES-256-GCM key for each direction, bound to cluster, run, term, generation,
// attempt, step and both ends' names and keys. Prekeys serve once. When the
// generation ends all of it is dropped: later theft of an identity's key opens
// nothing that was recorded.
package seal
