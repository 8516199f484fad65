package admin

import (
	"fmt"
	"net"
	"net/http"
)

// ListenForProbes opens a port that answers /livez and /readyz with a status and nothing else, so that it may
// face a network. The address "" gives nil, as Off does for Listen.
func ListenForProbes(address string, h *Health) (*Server, error) {
	if address == "" {
		return nil, nil
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /livez", func(w http.ResponseWriter, _ *http.Request) {
		answerMutely(w, h.stuck())
	})
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		answerMutely(w, append(h.stuck(), h.missing()...))
	})
	l, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("--probes %s cannot be opened: %w", address, err)
	}
	return startServer(l, contained(mux)), nil
}

func answerMutely(w http.ResponseWriter, problems []string) {
	if len(problems) > 0 {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
}
