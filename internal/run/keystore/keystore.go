// Package keystore keeps a site's part of a joint run in its state folder, from the proposal on:
// the run secret until a ledger has it, the signed withdrawal, and a copy of the run's identity.
package keystore

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/network/sites"
	"github.com/dploda/dploda/internal/system/disk"
)

// A Store is that of one run in a state folder.
type Store struct {
	State string
	Sites *config.Sites
}

func (s Store) path(ending string) string { return filepath.Join(s.State, "sites", s.Sites.Run+ending) }

// Member is the site that has this secret.
func Member(s *config.Sites, secret [32]byte) (*sites.Member, error) {
	roster := sites.Roster{Run: s.ID()}
	for _, site := range s.Roster {
		key, err := sites.ParsePublicKey(site.Key)
		if err != nil {
			return nil, fmt.Errorf("sites.roster: the key of site %s %w", site.Name, err)
		}
		roster.Names, roster.Keys = append(roster.Names, site.Name), append(roster.Keys, key)
	}
	if roster.Keys[s.Index()] != sites.PublicKeyOf(secret) {
		return nil, fmt.Errorf("sites.roster has another key for site %s than this site's run secret gives", s.Self)
	}
	wrapped, _ := hex.DecodeString(s.GroupKey) // the config is valid
	return sites.NewMember(roster, secret, [32]byte(wrapped))
}

// Create keeps a new run's secret. A host that names the id of an earlier run is refused.
func (s Store) Create(secret [32]byte) error {
	m, err := Member(s.Sites, secret)
	if err != nil {
		return err
	}
	withdrawal, err := json.Marshal(m.Withdrawal())
	if err != nil {
		return err
	}
	if err := s.KeepWithdrawal(withdrawal); err != nil {
		return err
	}
	return disk.Create(s.path(".key"), secret[:], 0o600, taken)
}

const taken = "this state folder has been a site of that run before, and can be so only once"

// KeepWithdrawal stores an encoded sites.Withdrawal. It is all that a cluster gives out of its secret.
func (s Store) KeepWithdrawal(withdrawal []byte) error {
	if err := errors.Join(disk.MakePrivate(s.State), disk.MakePrivate(filepath.Dir(s.path("")))); err != nil {
		return err
	}
	return disk.Create(s.path(".withdrawal"), withdrawal, 0o600, taken)
}

// ErrNoSecret says that a ledger has taken the secret, or that it was never here.
var ErrNoSecret = errors.New("this site's key for the joint run is not there")

// Secret reads what Create kept.
func (s Store) Secret() ([32]byte, error) {
	b, err := os.ReadFile(s.path(".key"))
	defer clear(b)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return [32]byte{}, fmt.Errorf("%w (%s): it was proposed with another --state or for a cluster, "+
			"begun already with another --out, or withdrawn from", ErrNoSecret, s.path(".key"))
	case err != nil:
		return [32]byte{}, err
	case len(b) != 32:
		return [32]byte{}, fmt.Errorf("%s is damaged: the sites must propose the run again", s.path(".key"))
	}
	return [32]byte(b), nil
}

// Destroy overwrites and removes the secret, so that no second ledger can use its masks.
func (s Store) Destroy() error {
	f, err := os.OpenFile(s.path(".key"), os.O_WRONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	_, err = f.Write(make([]byte, 32))
	return errors.Join(err, f.Sync(), f.Close(), os.Remove(f.Name()), disk.SyncFolder(filepath.Dir(f.Name())))
}

// Withdrawal reads the one that Create signed.
func (s Store) Withdrawal() (w sites.Withdrawal, _ error) {
	b, err := os.ReadFile(s.path(".withdrawal"))
	if errors.Is(err, fs.ErrNotExist) {
		return w, fmt.Errorf("there is no %s: withdraw on the machine, and with the --state, "+
			"of 'dploda sites host' or 'join'. "+
			"If that folder is lost, the other sites go on without this one by 'dploda sites continue'", s.path(".withdrawal"))
	}
	if err == nil {
		err = json.Unmarshal(b, &w)
	}
	return w, err
}
