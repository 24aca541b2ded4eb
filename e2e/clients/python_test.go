//go:build compat

package clients

import (
	"testing"

	"dms/e2e/thirdparty"
)

// The current boto3 speaks the JSON protocol. Package e2e runs the same programs with Debian's boto3, which speaks the Query protocol.
func TestCurrentBoto3(t *testing.T) {
	t.Parallel()
	python := thirdparty.Python("boto3", "python")
	s := startService(t, settings{"targets": settings{"allow": []string{"http://127.0.0.1"}}})
	for _, program := range []string{"actions.py", "topics.py", "httpsubscriptions.py"} {
		s.run(t, []string{python, beside(t, "python", program)})
	}
	startWithWebIdentity(t).run(t, []string{python, beside(t, "python", "webidentity.py")})
}

func TestAiobotocore(t *testing.T) {
	t.Parallel()
	startService(t, nil).survivesFailovers(t, application{program: []string{thirdparty.Python("aiobotocore", "python"), beside(t, "python", "application.py")}})
}
