//go:build compat

package e2e

import "testing"

func TestStandardWebhooksLibraryAcceptsTheRequests(t *testing.T) {
	t.Parallel()
	installJavaScript(t)
	s := newSandbox(t)
	s.env = append(s.env, "DMS_TOKEN="+service.Env.Projects[0].Token)
	s.run("javascript", "node", "--test", "--test-reporter=tap", "webhooks.test.mjs")
}
