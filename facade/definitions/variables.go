package definitions

import (
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"regexp"
	"slices"

	"dms/facade/api"

	"go.yaml.in/yaml/v3"
)

// Variable declares a value that the client supplies: the content of File, or else the environment variable of that name.
type Variable struct {
	position
	Name string `json:"name"`
	File string `json:"file,omitempty"`
}

// declarations are the names that a file may use as ${NAME}. Any other ${...} is literal text.
type declarations struct {
	Variables []Variable `json:"variables"`
	Secrets   []Variable `json:"secrets"`
}

// template is a file together with the values of its variables. The service reads neither its environment nor its files for them.
type template struct {
	Source string            `json:"source"`
	Values map[string]string `json:"values"`
}

var (
	variableName = regexp.MustCompile(`^[A-Za-z_]\w*$`)
	reference    = regexp.MustCompile(`\$\{\w+\}`)
)

// Resolve returns what a client sends for a file, with the values that lookup gives. The service reports any errors of the file.
// With optionalSecrets, it omits the secrets that lookup fails to give.
func Resolve(ctx context.Context, file []byte, optionalSecrets bool, lookup func(Variable) (string, error)) ([]byte, error) {
	s, err := scan(file)
	if err != nil {
		return file, nil
	}
	root, err := s.Parse(ctx)
	if err != nil {
		return file, nil
	}
	d := decoder{ctx: ctx, meter: new(meter)}
	declared, values := d.declared(root), make(map[string]string)
	if d.err() != nil || len(declared.Variables)+len(declared.Secrets) == 0 {
		return file, nil
	}
	for i, v := range slices.Concat(declared.Variables, declared.Secrets) {
		switch value, err := lookup(v); {
		case err == nil:
			values[v.Name] = value
		case i < len(declared.Variables) || !optionalSecrets:
			d.add(v.line, "%s: %v", v.Name, err)
		}
	}
	if d.err() != nil {
		return nil, fmt.Errorf("%s", reason(d.err()))
	}
	return api.Marshal(template{string(file), values})
}

// unwrap reverses Resolve.
func unwrap(data []byte) (file []byte, values map[string]string) {
	var t template
	if !startsAsJSON.Match(data) || json.Unmarshal(data, &t) != nil || t.Source == "" {
		return data, nil
	}
	return []byte(t.Source), t.Values
}

// declared decodes the declarations alone.
func (d *decoder) declared(root *yaml.Node) (all declarations) {
	for i := 0; root.Kind == yaml.MappingNode && i < len(root.Content); i += 2 {
		switch key := root.Content[i].Value; key {
		case "variables":
			d.decode(key, root.Content[i+1], reflect.ValueOf(&all.Variables).Elem())
		case "secrets":
			d.decode(key, root.Content[i+1], reflect.ValueOf(&all.Secrets).Elem())
		}
	}
	seen := make(map[string]bool)
	for _, v := range slices.Concat(all.Variables, all.Secrets) {
		if !variableName.MatchString(v.Name) { // not quoted, because it may be NAME=secret
			d.add(v.line, "the name of a variable or secret must have only letters, digits and underscores")
		} else if seen[v.Name] {
			d.add(v.line, "%.64s is declared twice", v.Name)
		}
		seen[v.Name] = true
	}
	return all
}

// expandVariables replaces variables within the parsed values, so that they cannot add syntax. It leaves secrets to withSecrets.
// With optionalSecrets, a secret can lack its value, and the result reports whether one does.
func (d *decoder) expandVariables(root *yaml.Node, values map[string]string, optionalSecrets bool) (lacksSecrets bool) {
	declared := d.declared(root)
	if d.err() != nil {
		return false
	}
	take := func(all []Variable, optional bool) map[string]string {
		references := make(map[string]string)
		for _, v := range all {
			value := values[v.Name]
			if value == "" && optional {
				value, lacksSecrets = unknownSecret, true
			} else if value == "" {
				d.add(v.line, `%.64s has no value: only "dms apply" reads variables and secrets`, v.Name)
			}
			references["${"+v.Name+"}"] = value
		}
		return references
	}
	variables := take(declared.Variables, false)
	d.secrets = take(declared.Secrets, optionalSecrets)
	var walk func(*yaml.Node)
	walk = func(node *yaml.Node) {
		node.Value = d.expand(node, variables)
		for _, child := range node.Content {
			walk(child)
		}
	}
	if len(variables) > 0 {
		walk(root)
	}
	return lacksSecrets
}

func (d *decoder) expand(node *yaml.Node, references map[string]string) string {
	return reference.ReplaceAllStringFunc(node.Value, func(text string) string {
		if value, ok := references[text]; ok && d.spend(node.Line, len(value), 0) {
			return value
		}
		return text
	})
}

// withSecrets expands the secrets in a field that no plan or error shows. visit rejects those that remain.
func (d *decoder) withSecrets(field string, node *yaml.Node) *yaml.Node {
	if len(d.secrets) == 0 || field != "secret" && field != "authorization" && field != "url" {
		return node
	}
	expanded := *resolved(node)
	expanded.Value = d.expand(resolved(node), d.secrets)
	if field == "url" && visibleURL(expanded.Value, "") != visibleURL(reference.ReplaceAllString(resolved(node).Value, "x"), "") {
		return node
	}
	return &expanded
}

func (d *decoder) hasSecret(value string) bool {
	return len(d.secrets) > 0 && slices.ContainsFunc(reference.FindAllString(value, -1), func(text string) bool { return d.secrets[text] != "" })
}
