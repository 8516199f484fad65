package rundir

import (
	"encoding/json"
	"os"

	"github.com/dploda/dploda/internal/format/jsonfile"
)

// WriteJSON is WriteFile of a value, in one line.
func (f *Folder) WriteJSON(name string, v any) error {
	content, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return f.WriteFile(name, append(content, '\n'))
}

// ReadJSON reads a file of the folder into v.
func (f *Folder) ReadJSON(name string, v any) error {
	content, err := os.ReadFile(f.Path(name))
	if err != nil {
		return err
	}
	return jsonfile.Decode(f.Path(name), content, v)
}
