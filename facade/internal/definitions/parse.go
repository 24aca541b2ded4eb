package definitions

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"regexp"
	"strings"
	"sync"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
	"golang.org/x/text/encoding/unicode"
)

// parsing allows one syntax tree at a time, because a tree can be over a hundred times larger than its file.
var parsing sync.Mutex

// startsAsJSON also matches leading comments, so that they get a JSON error.
var startsAsJSON = regexp.MustCompile(`^\s*(/[/*]|\{\s*["/])`)

// Parse reads a YAML or JSON file in UTF-8 or UTF-16. It checks syntax, field names and types.
func Parse(data []byte) (f File, _ error) {
	parsing.Lock()
	defer parsing.Unlock()
	d := decoder{budget: 4 * MaxFileSize}
	if root, err := syntaxTree(data); err != nil {
		d.add(0, "%s", strings.TrimPrefix(err.Error(), "yaml: "))
	} else {
		d.decode("the file", root, reflect.ValueOf(&f).Elem())
	}
	if f.Format < 0 || f.Format > format {
		return f, (&problems{listed: []string{fmt.Sprintf("format %d is not supported: this version reads formats 1 to %d", f.Format, format)}}).err()
	}
	return f, d.err()
}

func syntaxTree(data []byte) (*yaml.Node, error) {
	text, err := toUTF8(data)
	if err != nil {
		return nil, err
	}
	if startsAsJSON.Match(text) {
		return jsonTree(text)
	}
	var root *yaml.Node
	for documents := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var document yaml.Node
		switch err := documents.Decode(&document); {
		case errors.Is(err, io.EOF) && root == nil:
			return nil, errors.New(`the file is empty: expected "queues", "topics" or "alarms"`)
		case errors.Is(err, io.EOF):
			return root, nil
		case err != nil:
			return nil, withLikelyCause(err, text)
		case document.Content[0].Tag == nullTag:
		case root != nil:
			return nil, fmt.Errorf("line %d: the file must have only one YAML document", document.Line)
		default:
			root = document.Content[0]
		}
	}
}

// withLikelyCause adds the first common pasting mistake in the file to a YAML syntax error.
func withLikelyCause(err error, text []byte) error {
	n := 0
	for line := range strings.Lines(string(text)) {
		n++
		switch line = strings.TrimLeft(line, " "); {
		case strings.HasPrefix(line, "\t"):
			return fmt.Errorf("%w (line %d is indented with a tab; use spaces)", err, n)
		case strings.HasPrefix(line, "```"):
			return fmt.Errorf("%w (line %d is a Markdown code fence; remove it)", err, n)
		case strings.ContainsRune(line, '\u00a0'):
			return fmt.Errorf("%w (line %d contains a non-breaking space)", err, n)
		}
	}
	return err
}

// toUTF8 converts UTF-16 with a byte order mark, and rejects other encodings.
func toUTF8(data []byte) (_ []byte, err error) {
	utf16 := bytes.HasPrefix(data, []byte("\xff\xfe")) || bytes.HasPrefix(data, []byte("\xfe\xff"))
	if utf16 {
		if data, err = unicode.UTF16(unicode.LittleEndian, unicode.ExpectBOM).NewDecoder().Bytes(data); err != nil {
			return nil, err
		}
	}
	n := 0
	for line := range bytes.Lines(data) {
		if n++; !utf8.Valid(line) || bytes.ContainsRune(line, 0) || utf16 && bytes.ContainsRune(line, utf8.RuneError) {
			return nil, fmt.Errorf("line %d: invalid text encoding: save the file as UTF-8", n)
		}
	}
	return bytes.TrimPrefix(data, []byte("\ufeff")), nil
}

// jsonTree parses JSON. The YAML parser would reject surrogate pairs and change some characters in strings.
func jsonTree(text []byte) (*yaml.Node, error) {
	line, counted := 1, int64(0)
	lineAt := func(offset int64) int {
		line += bytes.Count(text[counted:offset], []byte("\n"))
		counted = offset
		return line
	}
	if err, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(text, new(json.RawMessage))); ok {
		return nil, fmt.Errorf("line %d: %w (JSON allows no comments or trailing commas)", lineAt(max(err.Offset-1, 0)), err)
	}
	tokens := json.NewDecoder(bytes.NewReader(text))
	tokens.UseNumber()
	var next func() *yaml.Node
	next = func() *yaml.Node {
		token, _ := tokens.Token() // the syntax is valid
		node := &yaml.Node{Kind: yaml.ScalarNode, Value: fmt.Sprint(token), Line: lineAt(tokens.InputOffset())}
		switch token {
		case nil:
			node.Tag = nullTag
		case json.Delim('{'):
			node.Kind = yaml.MappingNode
		case json.Delim('['):
			node.Kind = yaml.SequenceNode
		}
		if node.Kind != yaml.ScalarNode {
			for tokens.More() {
				node.Content = append(node.Content, next())
			}
			_, _ = tokens.Token() // the closing bracket
		}
		return node
	}
	return next(), nil
}
