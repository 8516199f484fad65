package sites

import "slices"

// answer returns the relay's status for a poll, after the chunks of the total that it asks for.
func (s *session) answer(site int, p poll) (out []Message) {
	for _, n := range p.notices {
		s.keep(site, n)
	}
	answer := status{statusHeader: statusHeader{Seq: p.Seq}}
	if p.Seq != withdrawalSeq {
		s.record(site, p.Standing)
		s.compareStandings(&answer, site, p)
	}
	if p.Waiting {
		s.advance(site, p.Round)
		s.describe(&answer, site, p.Round)
	}
	for other := range s.keys {
		n, found := s.notice(other, everywhere)
		if !found && answer.Missing.has(other) {
			n, found = s.notice(other, p.Round.Position)
		}
		if found {
			answer.notices = append(answer.notices, n)
		}
	}
	for i := int(p.From); p.Fetch && i < min(int(answer.Ready), int(p.From)+window); i++ {
		out = append(out, Message{down(s.id, site), chunkOf(p.Round, s.tally(p.Round).total, i).encode()})
	}
	return append(out, Message{down(s.id, site), answer.encode()})
}

// keep holds one notice for each site and phase. There is always room for a withdrawal.
func (s *session) keep(site int, n notice) {
	known := slices.ContainsFunc(s.notices, func(o notice) bool { return o.Site == n.Site && o.At.Phase == n.At.Phase })
	room := len(s.notices) < maxSites*maxShortPhases || n.At == everywhere
	if !known && room && int(n.Site) == site && n.valid(s.id, s.keys) {
		s.notices = append(s.notices, n)
	}
}

func (s *session) notice(site int, at Position) (notice, bool) {
	i := slices.IndexFunc(s.notices, func(n notice) bool { return int(n.Site) == site && n.At == at })
	if i < 0 {
		return notice{}, false
	}
	return s.notices[i], true
}

// record keeps a site's standing. The sites check its signature.
func (s *session) record(site int, now signedStanding) {
	s.latest[site] = &now
	if before := s.highest[site]; before == nil || now.compare(before.Standing) >= 0 {
		s.highest[site] = &now
	}
}

// compareStandings fills in the standings. A site in a round gets only those that are beyond its own or have another roster.
func (s *session) compareStandings(answer *status, site int, p poll) {
	own := p.Standing.Standing
	for other, highest := range s.highest {
		if highest == nil {
			continue
		}
		if !p.Waiting || highest.compare(own) > 0 || highest.Without != own.Without {
			answer.standings = append(answer.standings, *highest)
		}
		if latest := s.latest[other]; other != site && (latest.compare(highest.Standing) < 0 || latest.lacksShareOf(own)) {
			answer.Behind |= only(other)
		}
	}
}

// describe fills in how a round stands.
func (s *session) describe(answer *status, site int, r Round) {
	t := s.tally(r)
	answer.Ready = uint16(t.ready())
	answer.Need = r
	for other, at := range s.waits {
		if s.lacks(r, other) {
			answer.Missing |= only(other)
		}
		if at == nil || at.Without != r.Without || r.Without.has(other) {
			continue
		}
		if at.compare(r) == 0 && (at.State != r.State || at.Attempt != r.Attempt) {
			answer.Differ |= only(other)
		}
		// A site that has missed a total gets it by a hand-over, so no share is asked for again.
		if !s.lacks(r, site) && at.public() && at.compare(answer.Need) < 0 && s.lacks(*at, site) {
			answer.Need = *at
		}
	}
	have, _ := s.tally(answer.Need).of(site)
	answer.Have = uint16(have)
}

// lacks reports that a round needs a site's vector, and does not have all of it.
func (s *session) lacks(r Round, site int) bool {
	_, whole := s.tally(r).of(site)
	return !whole && r.senders(len(s.keys)).has(site)
}
