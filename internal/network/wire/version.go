package wire

import "fmt"

// VersionError is a message of a version that is not spoken here.
type VersionError struct{ There, Oldest, Newest uint16 }

func (e VersionError) Error() string { return e.Between("the other side", "this side") }

// Between is the error as a sentence on who wrote the message and who read it.
func (e VersionError) Between(there, here string) string {
	spoken, old := fmt.Sprint("version ", e.Newest), here
	if e.Oldest < e.Newest {
		spoken = fmt.Sprintf("versions %d to %d", e.Oldest, e.Newest)
	}
	if e.There < e.Oldest {
		old = there
	}
	return fmt.Sprintf("%s speaks version %d of dploda's messages and %s %s: upgrade %s", there, e.There, here, spoken, old)
}

func checkVersion(there uint16) error { return spoken(there, Oldest, Version) }

func spoken(there, oldest, newest uint16) error {
	if there < oldest || there > newest {
		return VersionError{there, oldest, newest}
	}
	return nil
}
