package api

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goccy/go-yaml"
	"github.com/google/go-cmp/cmp"
	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/dploda/dploda/internal/format/bases"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica/jobs"
)

// described is docs/openapi.yaml.
type described struct{ root map[string]any }

func readDescription(t *testing.T) described {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", "..", "docs", "openapi.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	asJSON, err := yaml.YAMLToJSON(text)
	if err != nil {
		t.Fatal(err)
	}
	root, err := jsonschema.UnmarshalJSON(bytes.NewReader(asJSON))
	if err != nil {
		t.Fatal(err)
	}
	return described{root.(map[string]any)}
}

// at follows keys, and references on the way. It returns where it ended, as a JSON pointer.
func (d described) at(keys ...string) (found map[string]any, pointer string) {
	found = d.root
	for i, key := range keys {
		next, ok := found[key].(map[string]any)
		if !ok {
			return nil, ""
		}
		found, pointer = next, pointer+"/"+strings.NewReplacer("~", "~0", "/", "~1").Replace(key)
		if ref, ok := found["$ref"].(string); ok && i < len(keys)-1 {
			found, pointer = d.at(strings.Split(strings.TrimPrefix(ref, "#/"), "/")...)
		}
	}
	return found, pointer
}

// operations are "METHOD /path" of all that is described.
func (d described) operations() (list []string) {
	paths, _ := d.at("paths")
	for path, item := range paths {
		for method := range item.(map[string]any) {
			if method != "parameters" {
				list = append(list, strings.ToUpper(method)+" "+path)
			}
		}
	}
	return slices.Sorted(slices.Values(list))
}

// routes are the patterns in this package's source, as the description writes them.
func routes(t *testing.T) (list []string) {
	t.Helper()
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	pattern := regexp.MustCompile(`"((?:GET|POST|PUT|PATCH|DELETE) /[^"]*)"`)
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		for _, m := range pattern.FindAllSubmatch(source, -1) {
			list = append(list, strings.ReplaceAll(string(m[1]), "...}", "}"))
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// TestEveryRouteIsDescribed: a new route needs an entry in docs/openapi.yaml, and an exchange in
// TestAnswersAreAsDescribed.
func TestEveryRouteIsDescribed(t *testing.T) {
	if diff := cmp.Diff(routes(t), readDescription(t).operations()); diff != "" {
		t.Errorf("- is a route that docs/openapi.yaml lacks, + one that is not there:\n%s", diff)
	}
}

// TestEveryFieldIsDescribed: a new field of a message needs a line in docs/openapi.yaml.
func TestEveryFieldIsDescribed(t *testing.T) {
	d := readDescription(t)
	schemas, _ := d.at("components", "schemas")
	of := map[string]reflect.Type{
		"Problem": reflect.TypeFor[problem](), "SubmitRequest": reflect.TypeFor[SubmitRequest](), "Job": reflect.TypeFor[Job](),
		"Checkpoint": reflect.TypeFor[jobs.Checkpoint](), "File": reflect.TypeFor[jobs.File](), "Status": reflect.TypeFor[Status](),
		"Attempt": reflect.TypeFor[Attempt](), "Replica": reflect.TypeFor[Replica](), "Worker": reflect.TypeFor[Worker](), "Progress": reflect.TypeFor[Progress](),
		"NewDomain": reflect.TypeFor[NewDomain](), "Revision": reflect.TypeFor[Revision](), "TokenRequest": reflect.TypeFor[TokenRequest](),
		"JoinRequest": reflect.TypeFor[JoinRequest](), "Grant": reflect.TypeFor[certs.Grant](), "TransferRequest": reflect.TypeFor[TransferRequest](),
		"Application": reflect.TypeFor[certs.Application](), "Admission": reflect.TypeFor[certs.Admission](), "LostWorker": reflect.TypeFor[LostWorker](), "Reserve": reflect.TypeFor[Reserve](),
		"ImageCheckRequest": reflect.TypeFor[ImageCheckRequest](), "ImageCheck": reflect.TypeFor[ImageCheck](), "NodeImages": reflect.TypeFor[NodeImages](),
		"SiteKey": reflect.TypeFor[SiteKey](), "Roster": reflect.TypeFor[Roster](), "RosterSite": reflect.TypeFor[RosterSite](),
		"AllowRequest": reflect.TypeFor[AllowRequest](), "WithdrawalRequest": reflect.TypeFor[WithdrawalRequest](), "WithdrawnPerson": reflect.TypeFor[WithdrawnPerson](),
		"BusReply": reflect.TypeFor[BusReply](), "NewReplica": reflect.TypeFor[NewReplica](), "BaseReply": reflect.TypeFor[BaseReply](),
	}
	for name, s := range schemas {
		schema := s.(map[string]any)
		if schema["type"] != "object" {
			continue
		}
		fields, ok := of[name]
		if !ok {
			t.Errorf("schema %s describes no message that this test knows", name)
			continue
		}
		var all, always []string
		for i := range fields.NumField() {
			tag, option, _ := strings.Cut(fields.Field(i).Tag.Get("json"), ",")
			all = append(all, tag)
			if option == "" {
				always = append(always, tag)
			}
		}
		properties, _ := schema["properties"].(map[string]any)
		var required []string
		if list, ok := schema["required"].([]any); ok {
			for _, r := range list {
				required = append(required, r.(string))
			}
		}
		slices.Sort(all)
		if diff := cmp.Diff(all, slices.Sorted(maps.Keys(properties))); diff != "" {
			t.Errorf("%s: - is a field that docs/openapi.yaml lacks, + one that is not there:\n%s", name, diff)
		}
		if diff := cmp.Diff(always, required); diff != "" {
			t.Errorf("%s: - is always there and not required, + the other way round:\n%s", name, diff)
		}
	}
}

// ordinary is a client that knows nothing of dploda but a name: what any program with the files
// of an operator's folder can do.
func (s *site) ordinary(id *certs.Identity) *http.Client {
	s.t.Helper()
	text, err := id.Marshal()
	if err != nil {
		s.t.Fatal(err)
	}
	pair, err := tls.X509KeyPair(text, text)
	if err != nil {
		s.t.Fatal(err)
	}
	root, err := x509.ParseCertificate(pair.Certificate[len(pair.Certificate)-1])
	if err != nil {
		s.t.Fatal(err)
	}
	pair.Certificate = pair.Certificate[:len(pair.Certificate)-1]
	config := &tls.Config{RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{pair}, ServerName: certs.ServerName}
	config.RootCAs.AddCert(root)
	transport := &http.Transport{TLSClientConfig: config}
	s.t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport, Timeout: 20 * time.Second}
}

// TestAnswersAreAsDescribed asks for everything that there is, as another program would.
func TestAnswersAreAsDescribed(t *testing.T) {
	s := newSite(t, 2)
	s.ledger, s.log = []byte("a ledger"), "a log"
	d, compiler := readDescription(t), jsonschema.NewCompiler()
	if err := compiler.AddResource("openapi.yaml", d.root); err != nil {
		t.Fatal(err)
	}
	// check holds JSON against the schema below the keys; without one it may be anything.
	check := func(what string, body []byte, keys ...string) {
		t.Helper()
		media, pointer := d.at(append(keys, "content")...)
		if media == nil {
			t.Errorf("%s: nothing is described", what)
			return
		}
		content, ok := media["application/json"].(map[string]any)
		if !ok {
			return
		}
		if _, ok := content["schema"]; !ok {
			t.Fatalf("%s has no schema", what)
		}
		schema, err := compiler.Compile("openapi.yaml#" + pointer + "/application~1json/schema")
		if err != nil {
			t.Fatal(err)
		}
		value, err := jsonschema.UnmarshalJSON(bytes.NewReader(body))
		if err == nil {
			err = schema.Validate(value)
		}
		if err != nil {
			t.Errorf("%s: %v\n%s", what, err, body)
		}
	}

	operator, worker, c2 := s.ordinary(s.issue("op", certs.Operator)), s.ordinary(s.issue("w1", certs.Worker)), s.ordinary(s.issue("c2", certs.Coordinator))
	job, base := jobs.ID{0xab, 0xcd}, openBase(t, 5)
	piece, err := base.Piece(0)
	if err != nil {
		t.Fatal(err)
	}
	manifest, pieceHash := jobs.Hash(sha256.Sum256(base.Encode())), jobs.Hash(sha256.Sum256(piece))
	token := NewToken(s.issue("op", certs.Operator).AuthorityKey())
	candidate := certs.NewCandidate()
	asked := map[string]bool{}
	for _, q := range []struct {
		client *http.Client
		route  string
		values string // of the path's parameters, in their order
		body   any    // bytes as they are, all else as JSON
	}{
		{operator, "POST /v1/jobs", "", SubmitRequest{Job: job, Kind: jobs.Run, Config: readConfig(t)}},
		{operator, "GET /v1/jobs", "", nil},
		{operator, "POST /v1/image-checks", "", ImageCheckRequest{ID: job, Kind: jobs.Run, Config: readConfig(t)}},
		{operator, "POST /v1/jobs/{job}/finish", "abcd", nil},
		{operator, "POST /v1/jobs/{job}/stop", "abcd", nil},
		{operator, "POST /v1/jobs/{job}/start", "abcd", nil},
		{nil, "", "", []jobs.Entry{jobs.Begin{Job: job, Run: jobs.ID{7}}, jobs.StageDone{Job: job, Stage: "sample", Files: []jobs.File{s.file("share/sample.tar", "images")}}}},
		{operator, "GET /v1/jobs/{job}", job.String(), nil},
		{operator, "GET /v1/jobs/{job}/files", "abcd", nil},
		{operator, "GET /v1/jobs/{job}/files/{path}", "abcd share/sample.tar", nil},
		{operator, "GET /v1/jobs/{job}/logs", "abcd", nil},
		{operator, "GET /v1/status", "", nil},
		{operator, "GET /v1/page/{path}", "jobs/abcd", nil},
		{operator, "GET /v1/replicas", "", nil},
		{c2, "POST /v1/replicas", "", NewReplica{ID: "c2-1", Name: "c2", Address: "c2:1", Bus: "c2:2", Routes: "c2:3"}},
		{nil, "", "", []jobs.Entry{jobs.Announce{Replica: "c2-1", Port: "c2:1", Bus: "c2:2", Routes: "c2:3"}, jobs.Agree{Path: jobs.SecretPath(jobs.ID{7}), Hash: jobs.Hash{7}}}},
		{operator, "DELETE /v1/replicas/{id}", "c2-1", nil},
		{c2, "POST /v1/replicas/{id}/destroyed/{run}", "c2-1 " + jobs.ID{7}.String(), nil},
		{operator, "POST /v1/joint-runs/{run}/key", jobs.ID{7}.String(), nil},
		{operator, "POST /v1/joint-runs/{run}/withdrawal", jobs.ID{7}.String(), WithdrawalRequest{roster, jobs.Hash{1}.String()}},
		{c2, "POST /v1/joint-runs/{run}/allow", jobs.ID{7}.String(), AllowRequest{"ws://relay:7500", roster}},
		{operator, "POST /v1/form", "", nil},
		{operator, "POST /v1/leader/transfer", "", TransferRequest{}},
		{operator, "POST /v1/domains", "", NewDomain{Name: "d", Epsilon: 1, Delta: 1e-5, Unit: "image", Adjacency: "add-remove"}},
		{operator, "POST /v1/domains/{name}", "d", Revision{Epsilon: 2, Reason: "more"}},
		{operator, "POST /v1/domains/{name}/withdrawals", "d", WithdrawnPerson{jobs.ID{1}, []byte("a tag of sixteen"), 1}},
		{operator, "GET /v1/ledger", "", nil},
		{operator, "POST /v1/ledger/{run}/close", "r", nil},
		{operator, "POST /v1/tokens", "", TokenRequest{Token: TokenHash(token.Secret[:]), Valid: 60}},
		{worker, "POST /join", "", JoinRequest{Secret: token.Secret[:], Worker: "w2", Key: candidate.Key()}},
		{worker, "POST /join/machine", "", s.application()},
		{worker, "GET /v1/bus", "", nil},
		{operator, "POST /v1/workers/{name}/evict", "w1", nil},
		{operator, "POST /v1/workers/{name}/admit", "w1", nil},
		{operator, "POST /v1/bases", "", base.Encode()},
		{operator, "POST /v1/pieces/{hash}", pieceHash.String(), piece},
		{operator, "POST /v1/pieces/{hash}", jobs.Hash(base.Pieces()[1]).String(), pieceOf(t, base, 1)},
		{operator, "POST /v1/bases", "", base.Encode()},
		{worker, "GET /v1/bases/{base}", manifest.String(), nil},
		{worker, "GET /v1/bases/{base}/{piece}", manifest.String() + " 0", nil},
	} {
		if entries, ok := q.body.([]jobs.Entry); ok { // what the cluster does meanwhile
			for _, e := range entries {
				if err := s.replicas[0].Propose(t.Context(), e); err != nil {
					t.Fatal(err)
				}
			}
			continue
		}
		asked[q.route] = true
		method, path, _ := strings.Cut(q.route, " ")
		described := []string{"paths", path, strings.ToLower(method)}
		body, isBytes := q.body.([]byte)
		if q.body != nil {
			if !isBytes {
				if body, err = json.Marshal(q.body); err != nil {
					t.Fatal(err)
				}
			}
			check("the body of "+q.route, body, append(slices.Clone(described), "requestBody")...)
		}
		for value := range strings.FieldsSeq(q.values) {
			from, to := strings.IndexByte(path, '{'), strings.IndexByte(path, '}')
			path = path[:from] + value + path[to+1:]
		}
		status, answer := exchange(t, q.client, method, "https://"+s.addresses("c1")[0]+path, body)
		if status != http.StatusOK {
			t.Fatalf("%s: %d %s", q.route, status, answer)
		}
		check("the answer to "+q.route, answer, append(slices.Clone(described), "responses", "200")...)
		// Who does not lead, or has no such thing, says so as it is described, too.
		if status, answer = exchange(t, q.client, method, "https://"+s.addresses("c2")[0]+path, body); status != http.StatusOK {
			check("the refusal of "+q.route, answer, append(slices.Clone(described), "responses", "default")...)
		}
	}
	for _, route := range routes(t) {
		if !asked[route] {
			t.Errorf("nobody asks for %s here", route)
		}
	}
}

func pieceOf(t *testing.T, base *bases.Source, k int) []byte {
	t.Helper()
	b, err := base.Piece(k)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func exchange(t *testing.T, client *http.Client, method, url string, body []byte) (int, []byte) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, bytes.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	resp, err := client.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, answer
}
