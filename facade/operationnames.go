package facade

import (
	"fmt"
	"net/http"
	"strings"
	"sync"

	"dms/tenancy"

	"go.yaml.in/yaml/v3"
)

// operationNames returns the operationId of every operation in openapi.yaml. The key is method and
// pattern, without the version. The audit trail uses these names.
var operationNames = sync.OnceValues(func() (map[string]string, error) {
	var doc struct {
		Paths map[string]map[string]yaml.Node
	}
	if err := yaml.Unmarshal(openAPI, &doc); err != nil {
		return nil, fmt.Errorf("parse the OpenAPI document: %w", err)
	}
	// Parameters have longer names in the description.
	names := strings.NewReplacer("{project_id}", "{project}", "{queue_id}", "{queue}", "{group_id}", "{group}", "{access_key_id}", "{access_key}", "{alarm_id}", "{alarm}", "{job_id}", "{job}")
	all := make(map[string]string)
	for path, item := range doc.Paths {
		for method, node := range item {
			if method == "parameters" || method == "servers" {
				continue
			}
			var op struct {
				ID string `yaml:"operationId"`
			}
			if err := node.Decode(&op); err != nil {
				return nil, fmt.Errorf("read the description of %s: %w", path, err)
			}
			all[strings.ToUpper(method)+" "+names.Replace(path)] = op.ID
		}
	}
	return all, nil
})

// setAction sets the name that the audit trail has for the route. A route that openapi.yaml does not
// describe has no name and is not served.
func (rt *route) setAction(actions map[string]string) error {
	rt.action = actions[rt.method+" "+rt.pattern] // for routes with one version only
	for _, v := range versions() {
		if below, ok := strings.CutPrefix(rt.pattern, v+"/{project}"); ok && rt.action == "" {
			rt.action = actions[rt.method+" /{project}"+below]
		}
	}
	if rt.action == "" {
		return fmt.Errorf("route %s %s is missing from openapi.yaml", rt.method, rt.pattern)
	}
	return nil
}

// changes reports whether each call of the route gets an audit record of its own. That is so for
// calls that change queues, groups, keys or projects. Calls that move messages are only counted.
func (rt route) changes() bool {
	return (rt.needs == tenancy.Manage || rt.needs == tenancy.Operate || rt.caller) && rt.method != http.MethodGet
}
