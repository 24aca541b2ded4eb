package nodetest

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	"dms/tenancy"
	"dms/tenancy/base/testkit"
)

// Caller speaks to one node with a token, on connections of its own.
type Caller struct {
	T      testing.TB
	Base   string // of the project
	Token  string
	Client *http.Client
}

func NewCaller(t testing.TB, url string, project tenancy.ProjectID, token string) *Caller {
	return &Caller{t, url + "/v2/" + string(project), token, &http.Client{CheckRedirect: testkit.NoRedirect, Transport: &http.Transport{DisableKeepAlives: true}}}
}

// Do returns the status, after decoding a JSON response into out.
func (c *Caller) Do(method, path, body string, out any) int {
	c.T.Helper()
	req, err := http.NewRequestWithContext(c.T.Context(), method, c.Base+path, strings.NewReader(body))
	if err != nil {
		c.T.Fatal(err)
	}
	req.Header.Set("X-Auth-Token", c.Token)
	req.Header.Set("Content-Type", "application/json")
	resp, err := c.Client.Do(req)
	if err != nil {
		c.T.Fatal(err)
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		c.T.Fatal(err)
	}
	if out != nil && resp.StatusCode < 300 {
		if err := json.NewDecoder(bytes.NewReader(data)).Decode(out); err != nil {
			c.T.Fatalf("%s %s answers %q: %v", method, path, data, err)
		}
	}
	return resp.StatusCode
}

// Must is Do, and fails the test unless the status is the wanted one.
func (c *Caller) Must(want int, method, path, body string, out any) {
	c.T.Helper()
	if got := c.Do(method, path, body, out); got != want {
		c.T.Fatalf("%s %s answers %d, want %d", method, path, got, want)
	}
}

type Created struct{ ID string }

// CreateQueue creates a queue with a group, and returns their paths.
func (c *Caller) CreateQueue() (queue, group string) {
	c.T.Helper()
	var q Created
	c.Must(201, "POST", "/queues", `{"name":"orders"}`, &q)
	var g struct{ Groups []Created }
	c.Must(201, "POST", "/queues/"+q.ID+"/groups", `{"groups":[{"name":"billing"}]}`, &g)
	return "/queues/" + q.ID, "/queues/" + q.ID + "/groups/" + g.Groups[0].ID
}

// Manager is a caller on node i with all permissions in the first project.
func (c *Cluster) Manager(t *testing.T, i int) *Caller {
	t.Helper()
	project := c.AccessKey(0).Project
	return NewCaller(t, c.URL(t, i), project, c.Token(t, project, tenancy.Manager))
}
