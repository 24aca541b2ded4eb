package strictjson

import (
	"errors"

	"dms/tenancy/base/yamlfile"

	"go.yaml.in/yaml/v3"
)

// ParseYAML returns the root of a YAML file, or nil if the file is empty. It rejects tags, directives and other syntax that would
// silently change a value. The caller must limit the size of the file.
func ParseYAML(data []byte) (*yaml.Node, error) {
	root, err := yamlfile.Parse(data)
	if errors.Is(err, yamlfile.ErrEmpty) {
		return nil, nil
	}
	return root, err
}
