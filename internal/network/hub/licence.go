package hub

import (
	"bytes"
	"context"
	"io"
	"net/http"

	"github.com/dploda/dploda/internal/format/bases"
)

// addLicence downloads the licence that a snapshot's card only names, if the hub has its text. Whoever loads the model
// tells of a text that is still missing, so no failure is an error.
func (c Client) addLicence(ctx context.Context, s snapshot) {
	if own, _ := bases.LegalFiles(s.file("")); own != nil || c.Offline {
		return
	}
	c.Anonymous, c.transport = true, newTransport()
	defer c.transport.CloseIdleConnections()
	for _, name := range bases.CardLicence(s.file("")) {
		for _, path := range bases.LicencesOnHub[name] {
			var text []byte
			err := c.do(ctx, request{method: http.MethodGet, address: c.Endpoint + "/" + path}, func(_ *http.Response, body io.Reader) (err error) {
				text, err = io.ReadAll(io.LimitReader(body, bases.MaxLicenceBytes))
				return err
			})
			if err == nil && bytes.Contains(text, []byte("RAIL")) { // which a proxy's login page lacks
				_ = write(s.file(bases.LicenceFile), string(text))
				return
			}
		}
	}
}
