//go:build compat

package e2e

import (
	"os"
	"os/exec"
	"testing"
)

// The SDK for Python as Debian has it, which speaks the older protocol.
func TestSQSClientsInPython(t *testing.T) {
	t.Parallel()
	p := service.Env.Projects[0]
	cmd := exec.CommandContext(t.Context(), "/usr/bin/python3", "python/actions.py")
	cmd.Env = append(os.Environ(), "AWS_ENDPOINT_URL="+service.Env.Endpoint, "AWS_ENDPOINT_URL_STS="+service.Env.Endpoint, "AWS_EC2_METADATA_DISABLED=true",
		"AWS_DEFAULT_REGION=eu-west-1", "AWS_ACCESS_KEY_ID="+p.AccessKey, "AWS_SECRET_ACCESS_KEY="+p.SecretKey)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
