package definitions

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"

	"dms/tenancy/base/yamlfile"

	"go.yaml.in/yaml/v3"
)

// startsAsJSON also matches leading comments, so that they get a JSON error.
var startsAsJSON = regexp.MustCompile(`^\s*(/[/*]|\{\s*["/])`)

// jsonFile is parsed by the JSON library. The YAML library would reject surrogate pairs and change some characters in strings.
type jsonFile struct {
	text   []byte
	values int
}

// scanJSON applies the limits of YAML files, and then checks the syntax.
func scanJSON(text []byte) (*jsonFile, error) {
	f, depth := &jsonFile{text: text, values: 1}, 0
	errorAt := func(offset int, err error) error {
		return fmt.Errorf("line %d: %w", 1+bytes.Count(text[:offset], []byte("\n")), err)
	}
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			for i++; i < len(text) && text[i] != '"'; i++ {
				if text[i] == '\\' {
					i++
				}
			}
		case '}', ']':
			depth--
		case '{', '[':
			if depth++; depth > yamlfile.MaxDepth {
				return nil, errorAt(i, fmt.Errorf("values are nested more than %d deep", yamlfile.MaxDepth))
			}
			fallthrough // a key or a value follows
		case ',', ':':
			if f.values++; f.values > yamlfile.MaxValues {
				return nil, errorAt(i, fmt.Errorf("the file has more than %d keys and values: split it", yamlfile.MaxValues))
			}
		}
	}
	if err, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(text, new(json.RawMessage))); ok {
		return nil, errorAt(int(max(err.Offset-1, 0)), fmt.Errorf("%w (JSON allows no comments or trailing commas)", err))
	}
	return f, nil
}

func (f *jsonFile) Memory() int64 { return int64(6*len(f.text) + 224*f.values) }

func (f *jsonFile) Parse(ctx context.Context) (*yaml.Node, error) {
	tokens := json.NewDecoder(bytes.NewReader(f.text))
	tokens.UseNumber()
	line, counted := 1, int64(0)
	var next func() *yaml.Node
	next = func() *yaml.Node {
		token, _ := tokens.Token() // the syntax is valid
		line += bytes.Count(f.text[counted:tokens.InputOffset()], []byte("\n"))
		counted = tokens.InputOffset()
		node := &yaml.Node{Kind: yaml.ScalarNode, Line: line}
		switch v := token.(type) {
		case nil:
			node.Tag, node.Value = nullTag, "null"
		case string:
			node.Tag, node.Value, node.Style = strTag, v, yaml.DoubleQuotedStyle
		case bool:
			node.Tag, node.Value = boolTag, fmt.Sprint(v)
		case json.Number:
			node.Tag, node.Value = floatTag, string(v)
		case json.Delim:
			if node.Kind = yaml.SequenceNode; v == '{' {
				node.Kind = yaml.MappingNode
			}
			for ctx.Err() == nil && tokens.More() {
				node.Content = append(node.Content, next())
			}
			_, _ = tokens.Token() // the closing bracket
		}
		return node
	}
	root := next()
	return root, ctx.Err()
}
