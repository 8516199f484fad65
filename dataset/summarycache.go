package dataset

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"iter"

	"github.com/dploda/dploda/internal/data/cache"
	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/layout"
)

// summaryCache holds the summaries of a listing's files from one survey to the next. No decision on
// what is charged rests on them.
type summaryCache struct {
	key         cacheKey
	file        cache.File
	before, now map[cache.ID]summary
}

// summarized is what is known of a file, or why it cannot be used.
type summarized struct {
	summary
	id  cache.ID
	err error
}

// summaries yields each file of a listing with the summary of its image, and a volume once for each slice.
func (k Known) summaries(l *layout.Listing) iter.Seq2[datadir.File, summarized] {
	return func(yield func(datadir.File, summarized) bool) {
		s := k.Kept.openSummaries(l)
		for f, p := range eachImage(l, k.Read, func(f datadir.File) []summarized { return s.summarize(l, f, k.Slices) }) {
			if p.err == nil {
				s.take(p)
			}
			if !yield(f, p) {
				return
			}
		}
		s.keep()
	}
}

func (k Kept) openSummaries(l *layout.Listing) *summaryCache {
	key := cacheKey(fmt.Sprintf("survey 5 of %q", l.Where)) // the number changes with summarize
	s := &summaryCache{key: key, file: k.file(key), now: map[cache.ID]summary{}}
	if gob.NewDecoder(bytes.NewReader(s.file.Load())).Decode(&s.before) != nil {
		s.before = nil
	}
	return s
}

func (s *summaryCache) summarize(l *layout.Listing, f datadir.File, slices codec.Slices) (all []summarized) {
	summaries, id, err := readThrough(s.key, l, f, slices, nil, func(id cache.ID) (summary, bool) {
		cached, ok := s.before[id]
		return cached, ok
	}, func(p codec.Image) (summary, error) { return summarize(p), nil })
	if err != nil {
		return []summarized{{err: err}}
	}
	for i, one := range summaries {
		all = append(all, summarized{summary: one, id: sliceID(id, i, i == len(summaries)-1)})
	}
	return all
}

func (s *summaryCache) take(v summarized) {
	if s.file.Path != "" && v.id != (cache.ID{}) {
		s.now[v.id] = v.summary
	}
}

// keep stores what is known of the files that are there.
func (s *summaryCache) keep() {
	var body bytes.Buffer
	if len(s.now) > 0 && gob.NewEncoder(&body).Encode(s.now) == nil {
		s.file.Store(body.Bytes())
	}
}
