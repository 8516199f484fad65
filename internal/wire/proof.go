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

func (*Challenge) kind() kind { return kindChallenge }
func (*Proof) kind() kind     { return kindProof }

func (m *Challenge) encode(w *writer) {
	w.fixed(m.Nonce[:])
	w.uint32(m.BeatEvery)
	w.bool(m.Inquiry)
	w.bytes("challenge", m.Body, MaxJob)
}

func (m *Challenge) decode(r *reader) {
	r.fixed("nonce", m.Nonce[:])
	m.BeatEvery = r.heartbeatPeriod()
	m.Inquiry = r.bool("inquiry")
	m.Body = r.bytes("challenge", MaxJob)
}

func (m *Proof) encode(w *writer) {
	w.fixed(m.Nonce[:])
	w.fixed(m.MAC[:])
	w.fixed(m.Padding[:])
	w.text("reason", m.Reason)
}

func (m *Proof) decode(r *reader) {
	r.fixed("nonce", m.Nonce[:])
	r.fixed("MAC", m.MAC[:])
	r.fixed("padding", m.Padding[:])
	m.Reason = r.text("reason")
}
