package parts

import "hash/crc32"

// blockImages is the fewest consecutive images of a shard, so that its parts are no tiny files.
const blockImages = 16

// Shard returns the missing cohorts that belong to shard i of n. Shards take blocks in turn, so that together they draw
// the first images first, and share the work evenly when the set grows.
func (s *Images) Shard(i, n int) (gaps []Span) {
	for _, gap := range s.Missing() {
		for c := gap.From; c < gap.To; c++ {
			block := c / max(1, blockImages/s.CohortSize())
			rotation := crc32.ChecksumIEEE([]byte{byte(block / n)}) // else a shard might get one class alone
			switch last := len(gaps) - 1; {
			case (block+int(rotation))%n != i:
			case last >= 0 && gaps[last].To == c:
				gaps[last].To++
			default:
				gaps = append(gaps, Span{c, c + 1})
			}
		}
	}
	return gaps
}
