package yamlfile

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"dms/tenancy/base/textfile"

	"go.yaml.in/yaml/v3"
)

// Limits of a file. The caller limits its size.
const (
	// MaxDepth limits the nesting of lists and mappings.
	MaxDepth = 64
	// MaxValues limits the keys, values and comments together. An export of 1 MiB has fewer.
	MaxValues = 300_000
)

// Upper bounds on the memory that parsing holds, in bytes.
const (
	perFile    = 64 << 10
	perByte    = 6
	perValue   = 224
	perComment = 448
)

// ErrEmpty means that a file has no content apart from comments.
var ErrEmpty = errors.New("the file is empty")

// File is a text whose cost is known.
type File struct {
	text             []byte
	values, comments int
}

// Scan checks a file in one pass, without building a tree. It accepts the encodings that Text does.
func Scan(data []byte) (*File, error) {
	text, err := Text(data)
	if err == nil {
		err = checkLines(text)
	}
	if err != nil {
		return nil, err
	}
	s := scanner{text: text, cursor: cursor{line: 1}, keyAllowed: true, values: 2}
	if err := s.run(); err != nil {
		return nil, err
	}
	return &File{text, s.values, s.comments}, nil
}

// Memory is an upper bound on the bytes that Parse holds at one time, including its result.
func (f *File) Memory() int64 {
	return int64(perFile + perByte*len(f.text) + perValue*f.values + perComment*f.comments)
}

// Parse returns the root of the file's only document. Aliases in it have no cycles, but are not expanded: a caller that follows
// them must limit that work. If ctx ends first, Parse returns its error.
func (f *File) Parse(ctx context.Context) (root *yaml.Node, _ error) {
	for documents := yaml.NewDecoder(contextReader{ctx, bytes.NewReader(f.text)}); ; {
		var document yaml.Node
		switch err := documents.Decode(&document); {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case errors.Is(err, io.EOF) && root == nil:
			return nil, ErrEmpty
		case errors.Is(err, io.EOF):
			return root, checkAnchors(root)
		case err != nil:
			return nil, syntaxError(err)
		case document.Content[0].Tag == "!!null":
		case root != nil:
			return nil, fmt.Errorf("line %d: the file contains more than one document, but must have only one YAML document", document.Line)
		default:
			root = document.Content[0]
		}
	}
}

// Parse scans and parses a file whose cost need not be charged to anyone.
func Parse(data []byte) (*yaml.Node, error) {
	f, err := Scan(data)
	if err != nil {
		return nil, err
	}
	return f.Parse(context.Background())
}

// contextReader stops the library, which reads 512 bytes at a time.
type contextReader struct {
	ctx context.Context
	io.Reader
}

func (r contextReader) Read(p []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	return r.Reader.Read(p)
}

// syntaxError shortens an error of the library, and names the two rules that most files break.
func syntaxError(err error) error {
	text := fmt.Sprintf("%.200s", strings.TrimPrefix(err.Error(), "yaml: "))
	if before, _, found := strings.Cut(text, "unknown anchor"); found {
		text = before + "unknown anchor" // its name may be a secret
	}
	return fmt.Errorf("%s (indent with ordinary spaces, and put values with special characters in quotes)", text)
}

// checkAnchors rejects an alias inside its own anchor, and an unused anchor on an unquoted value: usually text, as in "description: &more".
func checkAnchors(root *yaml.Node) (err error) {
	var unquoted []*yaml.Node
	open, used := make(map[*yaml.Node]bool), make(map[*yaml.Node]bool)
	var walk func(*yaml.Node)
	walk = func(node *yaml.Node) {
		switch {
		case node.Alias != nil:
			if used[node.Alias] = true; open[node.Alias] && err == nil {
				err = fmt.Errorf("line %d: an alias refers to a value that contains it", node.Line)
			}
		case node.Anchor == "":
		case node.Kind != yaml.ScalarNode:
			open[node] = true
			defer delete(open, node)
		case node.Style == 0:
			unquoted = append(unquoted, node)
		}
		for _, child := range node.Content {
			walk(child)
		}
	}
	walk(root)
	for _, node := range unquoted {
		if !used[node] && err == nil {
			err = fmt.Errorf(`line %d: YAML reads "&" at the start of a value as an anchor, and no alias uses it: `+
				"put the value in quotes, or remove the anchor", node.Line)
		}
	}
	return err
}

// Text is textfile.Decode, and also converts all line breaks to line feeds.
func Text(data []byte) ([]byte, error) {
	text, err := textfile.Decode(data)
	if bytes.IndexByte(text, '\r') >= 0 {
		text = bytes.ReplaceAll(bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")), []byte("\r"), []byte("\n"))
	}
	return text, err
}

// invisible lists the characters that the library does not read as text. The first three end a line. After a byte order mark,
// the library can skip the first character of other lines.
const invisible = "\u0085\u2028\u2029\ufeff"

// checkLines rejects invisible characters and directives. It ignores quotes, so that these checks do not depend on the scanner.
func checkLines(text []byte) error {
	n := 0
	for line := range bytes.Lines(text) {
		n++
		if i := bytes.IndexAny(line, invisible); i >= 0 {
			r, _ := utf8.DecodeRune(line[i:])
			return fmt.Errorf(`line %d: invisible character %U: remove it, or write \u%04X in double quotes`, n, r, r)
		}
		if line[0] == '%' && string(bytes.TrimSpace(line)) != "%YAML 1.1" { // which is the default, and so has no effect
			return fmt.Errorf("line %d: YAML directives are not supported: remove the line that starts with %%", n)
		}
	}
	return nil
}
