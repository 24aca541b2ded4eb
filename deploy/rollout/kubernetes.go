package rollout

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
	"slices"
	"time"
)

// ServiceAccountDir is where Kubernetes mounts a pod's credentials.
const ServiceAccountDir = "/var/run/secrets/kubernetes.io/serviceaccount"

// Client calls the Kubernetes API in one namespace.
type Client struct {
	http           *http.Client
	url, namespace string
	tokenFile      string // read for each request, because Kubernetes rotates the token
}

// NewClient connects as a pod does: to the API server that the environment names, with the credentials in dir.
func NewClient(dir string) (*Client, error) {
	host, port := os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT")
	if host == "" || port == "" {
		return nil, errors.New("KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT are not set; this command runs in a pod")
	}
	namespace, err := os.ReadFile(filepath.Join(dir, "namespace"))
	if err != nil {
		return nil, err
	}
	ca, err := os.ReadFile(filepath.Join(dir, "ca.crt"))
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(ca) {
		return nil, fmt.Errorf("ca.crt in %s has no certificate", dir)
	}
	return &Client{
		http: &http.Client{
			Timeout: 30 * time.Second, Transport: &http.Transport{TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots}},
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
		url: "https://" + net.JoinHostPort(host, port), namespace: string(bytes.TrimSpace(namespace)), tokenFile: filepath.Join(dir, "token"),
	}, nil
}

type statusError struct {
	code int
	text string
}

func (e statusError) Error() string { return e.text }

func hasStatus(err error, code int) bool {
	status, ok := errors.AsType[statusError](err)
	return ok && status.code == code
}

func (c *Client) statefulSetPath(name string) string {
	return "/apis/apps/v1/namespaces/" + c.namespace + "/statefulsets/" + name
}

func (c *Client) podPath(name string) string {
	return "/api/v1/namespaces/" + c.namespace + "/pods/" + name
}

// call sends body and decodes the response into out. Either may be nil. A PATCH is a JSON merge patch.
func (c *Client) call(ctx context.Context, method, path string, body, out any) error {
	token, err := os.ReadFile(c.tokenFile)
	if err != nil {
		return err
	}
	var encoded []byte
	if body != nil {
		if encoded, err = json.Marshal(body); err != nil {
			return err
		}
	}
	r, err := http.NewRequestWithContext(ctx, method, c.url+path, bytes.NewReader(encoded))
	if err != nil {
		return err
	}
	r.Header.Set("Authorization", "Bearer "+string(bytes.TrimSpace(token)))
	r.Header.Set("Content-Type", "application/json")
	if method == http.MethodPatch {
		r.Header.Set("Content-Type", "application/merge-patch+json")
	}
	response, err := c.http.Do(r)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	switch {
	case err != nil:
		return err
	case response.StatusCode/100 != 2:
		var status struct{ Message string }
		_ = json.Unmarshal(text, &status) // a proxy's response has no message
		return statusError{response.StatusCode, fmt.Sprintf("%s %s: %s: %s", method, path, response.Status, status.Message)}
	case out == nil:
		return nil
	}
	return json.Unmarshal(text, out)
}

type object = map[string]any

type metadata struct {
	Name, UID, ResourceVersion string
	Generation                 int64
	Labels                     map[string]string
	DeletionTimestamp          *time.Time
}

type statefulSet struct {
	Metadata metadata
	Spec     struct{ Replicas, MinReadySeconds int }
	Status   struct {
		ObservedGeneration int64
		UpdateRevision     string
	}
}

type pod struct {
	Metadata metadata
	Status   struct {
		Conditions        []condition
		ContainerStatuses []containerStatus
	}
}

type containerStatus struct {
	Name  string
	State struct{ Running *struct{} }
}

// running reports whether the node's container runs. Injected containers do not count.
func (p pod) running() bool {
	return slices.ContainsFunc(p.Status.ContainerStatuses, func(c containerStatus) bool { return c.Name == "dms" && c.State.Running != nil })
}

type condition struct {
	Type, Status       string
	LastTransitionTime time.Time
}

// readiness reports whether the pod is ready, and since when that has been so. The time is zero if the pod has never run.
func (p pod) readiness() (ready bool, since time.Time) {
	for _, c := range p.Status.Conditions {
		if c.Type == "Ready" {
			return c.Status == "True", c.LastTransitionTime
		}
	}
	return false, time.Time{}
}
