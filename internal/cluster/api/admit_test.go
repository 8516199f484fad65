package api

import (
	"path/filepath"
	"time"

	"github.com/dploda/dploda/internal/network/certs"
)

// application is one that admit accepts. The guards are tested in packages certs and cluster.
func (s *site) application() certs.Application {
	s.t.Helper()
	s.authorityFolder = filepath.Join(s.t.TempDir(), "authority")
	if err := certs.Init(s.authorityFolder, nil); err != nil {
		s.t.Fatal(err)
	}
	invitation, err := certs.Invite(s.authorityFolder, certs.Coordinator, 1, time.Now().Add(time.Hour))
	if err != nil {
		s.t.Fatal(err)
	}
	return invitation.Apply("m2").Application
}

func (s *site) admit(a certs.Application) (certs.Admission, error) {
	return certs.Admit(s.authorityFolder, a, time.Now(), func(string) bool { return false })
}
