package kube

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"time"
)

const (
	accountFolder = "/var/run/secrets/kubernetes.io/serviceaccount"
	requestTime   = 30 * time.Second
	maxAnswer     = 4 << 20 // bytes; a Secret has at most 1 MiB
)

var errNotFound = errors.New("it does not exist")

// secret is a Secret of Kubernetes' API.
type secret struct {
	// Metadata goes back as it came. Its resourceVersion lets only one of two concurrent updates succeed.
	Metadata map[string]any    `json:"metadata"`
	Data     map[string][]byte `json:"data"`
}

// Secrets reads and writes the Secrets of one namespace.
type Secrets struct {
	url       string
	tokenFile string // read for each request, since Kubernetes renews it
	http      *http.Client
}

// OwnSecrets returns the Secrets of this pod's namespace, as its service account sees them.
func OwnSecrets() (*Secrets, error) {
	namespace, err := os.ReadFile(filepath.Join(accountFolder, "namespace"))
	if err != nil {
		return nil, fmt.Errorf("this needs a pod of Kubernetes with a service account: %w", err)
	}
	authority, err := os.ReadFile(filepath.Join(accountFolder, "ca.crt"))
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	server := net.JoinHostPort(os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT"))
	return &Secrets{
		url:       fmt.Sprintf("https://%s/api/v1/namespaces/%s/secrets", server, namespace),
		tokenFile: filepath.Join(accountFolder, "token"),
		http: &http.Client{
			Timeout:   requestTime,
			Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}},
		},
	}, nil
}

// get returns nil if there is no such Secret.
func (s *Secrets) get(ctx context.Context, name string) (*secret, error) {
	found, err := s.call(ctx, http.MethodGet, "/"+name, nil)
	if errors.Is(err, errNotFound) {
		return nil, nil
	}
	return found, err
}

// create fails if the Secret exists.
func (s *Secrets) create(ctx context.Context, name string, data map[string][]byte) (*secret, error) {
	metadata := map[string]any{"name": name, "labels": map[string]string{"app.kubernetes.io/name": "dploda"}}
	return s.call(ctx, http.MethodPost, "", &secret{Metadata: metadata, Data: data})
}

// update fails if the Secret has changed since it was read.
func (s *Secrets) update(ctx context.Context, name string, changed *secret) error {
	_, err := s.call(ctx, http.MethodPut, "/"+name, changed)
	return err
}

func (s *Secrets) call(ctx context.Context, method, path string, in *secret) (*secret, error) {
	token, err := os.ReadFile(s.tokenFile)
	if err != nil {
		return nil, err
	}
	var body []byte
	if in != nil {
		body, _ = json.Marshal(in) // made of JSON's own types: never fails
	}
	request, err := http.NewRequestWithContext(ctx, method, s.url+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+string(bytes.TrimSpace(token)))
	request.Header.Set("Content-Type", "application/json")
	response, err := s.http.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusNotFound {
		return nil, errNotFound
	}
	var answer struct {
		secret
		Message string `json:"message"` // of a failure
	}
	err = json.NewDecoder(io.LimitReader(response.Body, maxAnswer)).Decode(&answer)
	if response.StatusCode >= http.StatusMultipleChoices {
		return nil, fmt.Errorf("the API of Kubernetes answers %s: %s", response.Status, answer.Message)
	}
	return &answer.secret, err
}
