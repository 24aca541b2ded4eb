package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"
	"unicode/utf16"

	"dms/tenancy/base/textfile"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"
)

type Printer struct {
	out    io.Writer
	format string
}

func NewPrinter(cmd *cobra.Command) (Printer, error) {
	p := Printer{cmd.OutOrStdout(), cmd.Flag("output").Value.String()}
	if p.format != "table" && p.format != "json" && p.format != "yaml" {
		return p, Usage(`--output must be "table", "json" or "yaml"`)
	}
	return p, nil
}

// Show writes either the result or its table, whose first row is the header.
func (p Printer) Show(result any, table [][]string) error {
	if p.format == "table" {
		w := tabwriter.NewWriter(p.out, 0, 0, 2, ' ', 0)
		for _, row := range table {
			for i := range row {
				row[i] = Plain(row[i])
			}
			if _, err := fmt.Fprintln(w, strings.Join(row, "\t")); err != nil {
				return err
			}
		}
		return w.Flush()
	}
	text, err := toJSON(result)
	if err == nil && p.format == "yaml" {
		text, err = toYAML(text)
	}
	if err != nil {
		return err
	}
	_, err = io.WriteString(p.out, text)
	return err
}

// showWithNotes is Show, with lines below the table for text that is too long for a cell.
func (p Printer) showWithNotes(result any, table [][]string, notes []string) error {
	if len(notes) > 0 {
		table = append(table, nil)
	}
	for _, note := range notes {
		table = append(table, []string{note})
	}
	return p.Show(result, table)
}

// showNext writes one item of an endless stream as its own row or document.
func (p Printer) showNext(item any, row []string) error {
	if p.format == "yaml" {
		if _, err := io.WriteString(p.out, "---\n"); err != nil {
			return err
		}
	}
	return p.Show(item, [][]string{row})
}

// showDetails writes a nested result. YAML stands in for a table.
func (p Printer) showDetails(result any) error {
	if p.format == "table" {
		p.format = "yaml"
	}
	return p.Show(result, nil)
}

// showRaw writes a body unchanged, except that control characters are escaped on a terminal.
func (p Printer) showRaw(body json.RawMessage, end string) error {
	text := bodyOf(body)
	if isTerminal(p.out) {
		text, end = PlainLines(text), "\n"
	}
	_, err := io.WriteString(p.out, text+end)
	return err
}

func toJSON(v any) (string, error) {
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	err := e.Encode(v)
	return escapeUnprintable(b.String(), func(r rune) (escaped string) {
		for _, unit := range utf16.AppendRune(nil, r) {
			escaped += fmt.Sprintf(`\u%04x`, unit)
		}
		return escaped
	}), err
}

// toYAML converts JSON, preserving field order and the digits of numbers.
func toYAML(text string) (string, error) {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	node, err := yamlNode(d)
	if err != nil {
		return "", err
	}
	var b bytes.Buffer
	e := yaml.NewEncoder(&b)
	e.SetIndent(2)
	err = errors.Join(e.Encode(node), e.Close())
	return PlainLines(b.String()), err // Go's escapes are valid in double-quoted YAML
}

func yamlNode(d *json.Decoder) (*yaml.Node, error) {
	token, err := d.Token()
	if err != nil {
		return nil, err
	}
	node := &yaml.Node{Kind: yaml.ScalarNode}
	switch v := token.(type) {
	case json.Delim:
		if node.Kind = yaml.SequenceNode; v == '{' {
			node.Kind = yaml.MappingNode
		}
		for d.More() {
			child, err := yamlNode(d)
			if err != nil {
				return nil, err
			}
			node.Content = append(node.Content, child)
		}
		_, err = d.Token()
	case string:
		if node.Tag, node.Value = "!!str", v; Plain(v) != v {
			node.Style = yaml.DoubleQuotedStyle
		}
	case nil:
		node.Value = "null"
	default:
		node.Value = fmt.Sprint(v)
	}
	return node, err
}

// escapeUnprintable replaces the characters that could control a terminal, except newlines.
func escapeUnprintable(text string, escape func(rune) string) string {
	var b strings.Builder
	for _, r := range text {
		if r == '\n' || unicode.IsPrint(r) {
			b.WriteRune(r)
		} else {
			b.WriteString(escape(r))
		}
	}
	return b.String()
}

// PlainLines is Plain for text with several lines.
func PlainLines(text string) string {
	return escapeUnprintable(text, func(r rune) string { return Plain(string(r)) })
}

// Plain escapes untrusted text for one line of a terminal.
func Plain(s string) string {
	if strings.IndexFunc(s, func(r rune) bool { return !unicode.IsPrint(r) }) < 0 {
		return s
	}
	quoted := strconv.Quote(s)
	return quoted[1 : len(quoted)-1]
}

// bodyOf returns a JSON string's value, and any other JSON unchanged.
func bodyOf(raw json.RawMessage) (text string) {
	if json.Unmarshal(raw, &text) == nil {
		return text
	}
	return string(raw)
}

func number[N int | int64 | uint64](n N) string { return fmt.Sprint(n) }

// Counted returns a number with its noun, such as "1 message" or "2 messages".
func Counted[N int | int64 | uint64](n N, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return number(n) + " " + noun
}

func moment(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.Local().Format(time.DateTime)
}

// view describes one object for people, as rows of a label and a value.
type view [][]string

// add appends a row unless its value is empty.
func (v *view) add(label, value string) {
	if value != "" {
		*v = append(*v, []string{label + ":", value})
	}
}

// addAll appends a row for each entry, in the order of the names.
func (v *view) addAll(values map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		v.add(name, values[name])
	}
}

// showView sends a request. It prints the response unchanged as JSON or YAML, and otherwise its description.
func showView[T any](s *session, method, path string, body any, describe func(T) view) error {
	var response json.RawMessage
	if err := s.Call(s.cmd.Context(), method, path, body, &response); err != nil {
		return err
	}
	return showDescribed(s, response, describe)
}

// showDescribed shows a response unchanged, or for people as its view.
func showDescribed[T any](s *session, response json.RawMessage, describe func(T) view) error {
	var decoded T
	if err := json.Unmarshal(response, &decoded); err != nil {
		return fmt.Errorf("decode the response: %w", err)
	}
	return s.Show(response, describe(decoded))
}

func byteSize(n int64) string { return textfile.FormatBytes(n) }

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}
