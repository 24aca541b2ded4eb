//go:build compat

package e2e

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// sandbox runs third-party clients against the shared service, without the user's AWS configuration or instance metadata.
type sandbox struct {
	t    *testing.T
	home string
	env  []string
}

// newSandbox sets no endpoint for AWS clients. Requests for hosts other than loopback end at a proxy and fail the test.
func newSandbox(t *testing.T) *sandbox {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		t.Errorf("a client tried to reach %s", r.Host)
		w.WriteHeader(http.StatusForbidden)
	}))
	t.Cleanup(proxy.Close)
	home, p := t.TempDir(), service.Env.Projects[0]
	return &sandbox{t, home, []string{
		"HOME=" + home, "PATH=/usr/bin:" + os.Getenv("PATH"), "http_proxy=" + proxy.URL, "https_proxy=" + proxy.URL, "no_proxy=127.0.0.1",
		"AWS_EC2_METADATA_DISABLED=true", "AWS_PAGER=", "AWS_REGION=local-1", "AWS_DEFAULT_REGION=local-1",
		"AWS_ACCESS_KEY_ID=" + p.AccessKey, "AWS_SECRET_ACCESS_KEY=" + p.SecretKey,
		"DMS_ENDPOINT=" + service.Env.Endpoint, "DMS_PROJECT_ID=" + p.ID, "DMS_ACCESS_KEY=" + p.AccessKey, "DMS_SECRET_KEY=" + p.SecretKey,
	}}
}

// withEndpoint points AWS clients at the service.
func (s *sandbox) withEndpoint() *sandbox {
	s.env = append(s.env, "AWS_ENDPOINT_URL="+service.Env.Endpoint, "AWS_ENDPOINT_URL_STS="+service.Env.Endpoint)
	return s
}

// write creates a file below the home directory and returns its path.
func (s *sandbox) write(name, text string) string {
	s.t.Helper()
	path := filepath.Join(s.home, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		s.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
	return path
}

// run returns the output of a program that must succeed.
func (s *sandbox) run(dir, program string, args ...string) string {
	s.t.Helper()
	cmd := exec.CommandContext(s.t.Context(), program, args...)
	cmd.Dir, cmd.Env = dir, s.env
	out, err := cmd.CombinedOutput()
	if err != nil {
		s.t.Fatalf("%s %q: %v\n%s", program, args, err, out)
	}
	return string(out)
}
