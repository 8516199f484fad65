package wire

// Challenge asks a worker to prove that it holds a data set. For a private job it follows the
// Welcome, and the Job is sent only after a valid Proof. Nothing in it depends on the images.
type Challenge struct {
	Nonce     [32]byte
	BeatEvery uint32 // as in Job, because reading the images takes time
	Inquiry   bool   // it concerns a job that is about to be submitted, and admits to nothing
	Body      []byte // which images to read, opaque here
}

// Proof answers a Challenge.
type Proof struct {
	Nonce   [32]byte
	MAC     [32]byte
	Padding [32]byte // ignored; version 3 of the protocol has room for a second MAC
	Reason  string   // why the images could not be read; empty if they were
}

func (*Challenge) messageType() messageType { return typeChallenge }
func (*Proof) messageType() messageType     { return typeProof }

func (m *Challenge) code(c *codec) {
	c.fixed("nonce", m.Nonce[:])
	c.heartbeatPeriod(&m.BeatEvery)
	c.bool("inquiry", &m.Inquiry)
	c.bytes("challenge", &m.Body, MaxJob)
}

func (m *Proof) code(c *codec) {
	c.fixed("nonce", m.Nonce[:])
	c.fixed("MAC", m.MAC[:])
	c.fixed("padding", m.Padding[:])
	c.reason(&m.Reason)
}
