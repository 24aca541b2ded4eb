//go:build compat

package clients

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"dms/e2e/thirdparty"
)

// Operations that schemathesis does not call: the stream never ends, and the others would take the service or the project away.
const untestedOperations = "streamEvents|removeMember|retireMember|deleteProject|changeProject|freezeProject"

// Operations that delete the queue, topic or group on which the others work, and therefore run last.
const deletingOperations = "deleteQueues?|deleteGroup|deleteTopic|unsubscribe|applyDefinitions"

// No generated request, valid or not, gets a 5xx or a response that openapi.yaml does not describe.
func TestSchemathesis(t *testing.T) {
	t.Parallel()
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer receiver.Close()
	s := startService(t, settings{"targets": settings{"allow": []string{receiver.URL}}})
	project := "/v2/" + s.Projects[0].ID
	var queue struct{ ID string }
	check(t, s.Do(t.Context(), 0, 0, http.MethodPost, project+"/queues", `{"name":"fuzzed","redrive_policy":"enable","max_consume_count":1}`, http.StatusCreated, &queue))
	var created struct{ Groups []struct{ ID string } }
	check(t, s.Do(t.Context(), 0, 0, http.MethodPost, project+"/queues/"+queue.ID+"/groups", `{"groups":[{"name":"fuzzed"}]}`, http.StatusCreated, &created))
	config := filepath.Join(t.TempDir(), "schemathesis.toml")
	check(t, os.WriteFile(config, fmt.Appendf(nil, `[parameters]
"path.project_id" = %q
"path.queue_id" = %q
"path.group_id" = %q
"query.time_wait" = 1
`, s.Projects[0].ID, queue.ID, created.Groups[0].ID), 0o600))

	for _, selection := range [][]string{
		{"--exclude-operation-id-regex", "^(" + untestedOperations + "|" + deletingOperations + ")$"},
		{"--include-operation-id-regex", "^(" + deletingOperations + ")$"},
	} {
		s.run(t, append([]string{
			thirdparty.Python("schemathesis", "schemathesis"), "--no-color", "--config-file", config, "run", beside(t, "../facade/openapi.yaml"),
			"--url", s.endpoint, "--header", "X-Auth-Token: " + s.Projects[0].Token, "--max-redirects", "0", "--request-timeout", "60",
			"--phases", "fuzzing", "--seed", "1", "--max-examples", "5", "--no-shrink", "--continue-on-failure", "--suppress-health-check", "all",
			"--generation-database", "none", "--generation-with-security-parameters", "false",
			"--checks", "not_a_server_error,status_code_conformance,content_type_conformance,response_headers_conformance,response_schema_conformance",
		}, selection...), "SCHEMATHESIS_HOOKS="+beside(t, "python", "schemathesis_hooks.py"), "RECEIVER_URL="+receiver.URL)
	}
}
