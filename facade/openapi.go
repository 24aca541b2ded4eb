package facade

import (
	_ "embed"
	"fmt"
	"net/http"
	"strings"
	"sync"

	"dms/facade/middleware"

	"go.yaml.in/yaml/v3"
)

//go:embed openapi.yaml
var openAPI []byte

// OpenAPI returns the description of the API, in OpenAPI 3.1.
func OpenAPI() []byte { return append([]byte(nil), openAPI...) }

func serveOpenAPI(c *middleware.Call) error {
	_ = middleware.WriteBody(c.Writer, http.StatusOK, "application/yaml", openAPI) // the client may have disconnected
	return nil
}

// operationNames returns each operationId in openapi.yaml, by method and pattern, for the audit trail.
var operationNames = sync.OnceValues(func() (map[string]string, error) {
	var doc struct {
		Paths map[string]map[string]yaml.Node
	}
	if err := yaml.Unmarshal(openAPI, &doc); err != nil {
		return nil, fmt.Errorf("parse the OpenAPI document: %w", err)
	}
	// Parameters have longer names in the OpenAPI document.
	names := strings.NewReplacer("{project_id}", "{project}", "{queue_id}", "{queue}", "{group_id}", "{group}", "{access_key_id}", "{access_key}", "{alarm_id}", "{alarm}", "{job_id}", "{job}")
	all := make(map[string]string)
	for path, item := range doc.Paths {
		for method, node := range item {
			if method == "parameters" {
				continue
			}
			var op struct {
				ID        string   `yaml:"operationId"`
				AlsoUnder []string `yaml:"x-also-under"`
			}
			if err := node.Decode(&op); err != nil {
				return nil, fmt.Errorf("read the description of %s: %w", path, err)
			}
			route := strings.ToUpper(method) + " " + names.Replace(path)
			all[route] = op.ID
			for _, prefix := range op.AlsoUnder {
				all[strings.Replace(route, "/v2", prefix, 1)] = op.ID
			}
		}
	}
	return all, nil
})

// operationName returns the name of a route in the audit trail. It fails for a route that openapi.yaml does not describe.
func operationName(rt middleware.Route) (string, error) {
	names, err := operationNames()
	if err != nil {
		return "", err
	}
	name := names[rt.Method+" "+rt.Pattern]
	if name == "" {
		return "", fmt.Errorf("route %s %s is missing from openapi.yaml", rt.Method, rt.Pattern)
	}
	return name, nil
}
