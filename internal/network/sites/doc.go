// Package sites adds up one vector of each of several sites through a relay that nobody has to
// trust. It has no socket, clock or disk: each side is a Machine, which a Transport drives.
//
// A site adds to its vector one mask for each other site, which that site subtracts. So the relay
// and any sites that collude with it learn only the sum of the others' vectors. The vector also
// carries a message authentication code (MAC) that adds up with it, by which each site checks the
// total. docs/sites.md has the protocol, and docs/mechanism.md the proof.
//
// The caller
//
//  1. makes a masked share durable before it asks for the step's Attempt, and has a new ticket for any other share;
//  2. makes that Attempt durable before it binds the share to it, and binds it to no other;
//  3. keeps the last total, for a site that has missed it.
package sites

import "context"

// Version is the version of invitations, agreements and masks. The messages have their own.
const Version = 1

// A Message is what a Machine wants published.
type Message struct {
	Subject string
	Data    []byte
}

// A Machine is one party of a protocol in which any message may be lost or forged.
type Machine interface {
	// Tick is called at once, and then about every second. problem is why there is no connection, or nil.
	Tick(problem error) []Message
	Receive(Message) []Message
	Done() bool
}

// A Transport connects a Machine to the others.
type Transport interface {
	// Drive feeds m with the messages on a subject until m is done or ctx ends. It reconnects by itself.
	Drive(ctx context.Context, subject string, m Machine) error
}

// The subjects are the same in every version, so that unlike versions can tell each other so.
const (
	upPrefix    = "dploda.sites.up."
	downPrefix  = "dploda.sites.down."
	LobbyPrefix = "dploda.sites.lobby."

	// Up is what the relay hears, and Down what it says.
	Up, Down = upPrefix + ">", downPrefix + ">"
)
