package openapitest

import (
	"context"
	"fmt"
	"strings"

	"github.com/getkin/kin-openapi/openapi3"
)

// Load reads and validates a description. An operation with x-also-under moves to a path without its prefix, which has a server for
// each of its prefixes.
func Load(ctx context.Context, text []byte) (*openapi3.T, error) {
	doc, err := openapi3.NewLoader().LoadFromData(text)
	if err != nil {
		return nil, fmt.Errorf("read the API description: %w", err)
	}
	if err := doc.Validate(ctx); err != nil {
		return nil, fmt.Errorf("the API description is not valid: %w", err)
	}
	const current = "/v2"
	for path, item := range doc.Paths.Map() { // a copy
		versioned := &openapi3.PathItem{Parameters: item.Parameters}
		for method, op := range item.Operations() {
			prefixes, ok := op.Extensions["x-also-under"].([]any)
			if !ok {
				continue
			}
			versioned.Servers = openapi3.Servers{{URL: current}}
			for _, prefix := range prefixes {
				versioned.Servers = append(versioned.Servers, &openapi3.Server{URL: fmt.Sprint(prefix)})
			}
			versioned.SetOperation(method, op)
			item.SetOperation(method, nil)
			doc.Paths.Set(strings.TrimPrefix(path, current), versioned)
		}
	}
	return doc, nil
}

// FullPath returns a path of a loaded description with its current prefix.
func FullPath(doc *openapi3.T, path string) string {
	return strings.TrimSuffix(Servers(doc, doc.Paths.Value(path))[0].URL, "/") + path
}
