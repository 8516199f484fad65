package wire

// A Shortcut is a coordinator's fleet, as a worker in the same process reaches it. A step's two large vectors then stay
// in memory, and need no hash, seal or copy through the bus. All else is said in messages, as with any worker.
//
// Both methods return false if this fleet is not the one that the worker serves. The worker then uses the bus.
type Shortcut interface {
	// Parameters returns all the data of the release that p is a part of. They must not be changed.
	Parameters(worker, session string, p *Part) ([]byte, bool)
	// TakeChunk takes a chunk of a finished segment, and keeps nothing of payload's memory.
	TakeChunk(worker, session string, term uint64, header Chunk, payload []byte) bool
}
