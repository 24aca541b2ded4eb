package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"dms/facade/service/sqsqueue"
	"dms/mapping/policy"
	"dms/tenancy/base/textfile"

	"go.yaml.in/yaml/v3"
)

// parsePolicyFile returns the policy in a JSON or YAML file as compact JSON, because indentation counts towards its size limit.
func parsePolicyFile(text string) (string, error) {
	content := textfile.Trim(text)
	if content == "" { // a failed command in a pipe must not remove the policy
		return "", errors.New(`it is empty; use "dms policy delete" to remove a policy`)
	}
	if strings.ContainsAny(content[:1], "{[\"`/") { // also JSON after a code fence or a comment
		text = strings.Repeat("\n", strings.Count(text[:strings.Index(text, content)], "\n")) + content // errors name the file's lines
	} else {
		var err error
		if text, err = yamlToJSON(text); err != nil {
			return "", err
		}
	}
	if err := policy.CheckDocument(text); err != nil {
		return "", err
	}
	var compact bytes.Buffer
	err := json.Compact(&compact, []byte(text))
	return compact.String(), err
}

func yamlToJSON(text string) (string, error) {
	var document, next yaml.Node
	decoder := yaml.NewDecoder(strings.NewReader(text))
	if err := decoder.Decode(&document); err != nil {
		return "", fmt.Errorf("it is neither JSON nor YAML: %w", err)
	}
	if err := decoder.Decode(&next); !errors.Is(err, io.EOF) {
		return "", errors.New("it has more than one YAML document")
	}
	return nodeToJSON(document.Content[0])
}

// nodeToJSON keeps the spelling of scalars, because YAML would read an account as a number, and a version as a date.
func nodeToJSON(node *yaml.Node) (string, error) {
	switch {
	case node.Kind == yaml.AliasNode:
		return "", fmt.Errorf("line %d: YAML aliases are not supported; quote a value that starts with *", node.Line)
	case node.Tag == "!!null":
		return "null", nil
	case node.Tag == "!!bool":
		return strings.ToLower(node.Value), nil
	case node.Kind == yaml.ScalarNode:
		if err := textfile.CheckQuotes(node.Value); err != nil {
			return "", fmt.Errorf("line %d: %w", node.Line, err)
		}
		quoted, err := sqsqueue.Marshal(node.Value)
		return string(quoted), err
	}
	var parts []string
	for i, child := range node.Content {
		part, err := nodeToJSON(child)
		if err != nil {
			return "", err
		}
		if isValue := node.Kind == yaml.MappingNode && i%2 == 1; isValue {
			parts[len(parts)-1] += ":" + part
		} else {
			parts = append(parts, part)
		}
	}
	if node.Kind == yaml.MappingNode {
		return "{" + strings.Join(parts, ",") + "}", nil
	}
	return "[" + strings.Join(parts, ",") + "]", nil
}
