package wire

// BenchmarkPhase is the Phase of a Work that needs no parameters. Its Body names a phase, whose
// work is timed on public images; the Result is examples a second, in decimal.
const BenchmarkPhase = "benchmark"
