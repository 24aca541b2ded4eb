//go:build compat

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"dms/e2e/thirdparty"
)

// sandbox runs third-party clients against the shared service.
type sandbox struct {
	t    *testing.T
	home string
	env  []string
}

// newSandbox sets no endpoint for AWS clients.
func newSandbox(t *testing.T) *sandbox {
	home, env := thirdparty.Env(t)
	p := service.Env.Projects[0]
	return &sandbox{t, home, append(env,
		"AWS_ACCESS_KEY_ID="+p.AccessKey, "AWS_SECRET_ACCESS_KEY="+p.SecretKey,
		"DMS_ENDPOINT="+service.Env.Endpoint, "DMS_PROJECT_ID="+p.ID, "DMS_ACCESS_KEY="+p.AccessKey, "DMS_SECRET_KEY="+p.SecretKey,
	)}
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
