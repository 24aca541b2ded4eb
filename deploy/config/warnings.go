package config

import (
	"fmt"
	"os"
	"strings"

	"dms/tenancy/base/textfile"

	"go.yaml.in/yaml/v3"
)

// Warnings describes the probable mistakes in the file from which c was loaded, and in its secret files. They are not errors,
// because a running node may depend on these values.
func (c Config) Warnings(path string) []string {
	var found faults
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() { // a pipe cannot be read again
		data, _ := ReadBounded(path, maxConfigFile) // Load reports errors
		if _, root, _ := parse(data); root != nil {
			found.checkValues("", root)
		}
	}
	for i, k := range c.AccessKeys {
		found.checkSecret(fmt.Sprintf("access_keys[%d].secret_file", i), k.SecretFile)
	}
	for i, p := range c.IdentityProviders {
		if p.Console != nil {
			found.checkSecret(fmt.Sprintf("identity_providers[%d].console.client_secret_file", i), p.Console.ClientSecretFile)
		}
	}
	return found
}

// checkValues finds the values that a template has left empty or has not expanded.
func (f *faults) checkValues(name string, node *yaml.Node) {
	switch {
	case node.Kind == yaml.MappingNode:
		for i := 0; i+1 < len(node.Content); i += 2 {
			f.checkValues(strings.TrimPrefix(name+"."+node.Content[i].Value, "."), node.Content[i+1])
		}
	case node.Kind == yaml.SequenceNode:
		for i, element := range node.Content {
			f.checkValues(fmt.Sprintf("%s[%d]", name, i), element)
		}
	case strings.TrimSpace(node.Value) == "":
		f.add(node.Line, "%s has no value: add one, or remove the setting", name)
	case textfile.HasVariable(node.Value):
		f.add(node.Line, "%s contains a template variable, which DMS does not expand", name)
	}
}

func (f *faults) checkSecret(name, path string) {
	secret, _ := ReadSecret(path) // the node reports errors when it starts
	if err := textfile.CheckValue(secret); err != nil {
		f.add(0, "%s: the secret is used as it is written, but %v", name, err)
	}
}
