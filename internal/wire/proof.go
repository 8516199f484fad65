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
	Nonce [32]byte
	// MACs has an entry for the images as they are decoded today, and one for how earlier releases
	// decoded them. Both are always sent, so the length does not reveal whether they differ.
	MACs   [2][32]byte
	Reason string // why the images could not be read; empty if they were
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
	for i := range m.MACs {
		w.fixed(m.MACs[i][:])
	}
	w.text("reason", m.Reason)
}

func (m *Proof) decode(r *reader) {
	r.fixed("nonce", m.Nonce[:])
	for i := range m.MACs {
		r.fixed("MAC", m.MACs[i][:])
	}
	m.Reason = r.text("reason")
}
