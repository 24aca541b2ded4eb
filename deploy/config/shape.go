package config

import (
	"encoding"
	"fmt"
	"math"
	"net/netip"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"time"

	"dms/tenancy/base/textfile"

	"go.yaml.in/yaml/v3"
)

// faults are error messages, each with its line if it has one.
type faults []string

func (f *faults) add(line int, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if line > 0 {
		text = fmt.Sprintf("line %d: %s", line, text)
	}
	*f = append(*f, text)
}

var (
	duration = reflect.TypeFor[time.Duration]()
	readsOwn = reflect.TypeFor[yaml.Unmarshaler]()
	readText = reflect.TypeFor[encoding.TextUnmarshaler]()
)

// check compares a value with the type of its setting. Invalid values are reported and removed, so that the rest can still be
// decoded and checked. Durations and numbers are rewritten in the syntax of the YAML library.
func (f *faults) check(name string, node *yaml.Node, t reflect.Type) {
	if node.Kind == yaml.AliasNode {
		node = node.Alias
	}
	if node.Tag == "!!null" {
		return
	}
	refuse := func(format string, args ...any) {
		f.add(node.Line, format, args...)
		*node = yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null", Line: node.Line}
	}
	pointer := reflect.PointerTo(t)
	switch quotes := textfile.CheckQuotes(node.Value); {
	case quotes != nil && node.Style == 0:
		refuse("%s: %v", name, quotes)
	case t == duration:
		if d, err := textfile.ParseDuration(node.Value); err != nil {
			refuse("%s: invalid duration %q: %v", name, node.Value, err)
		} else {
			node.Tag, node.Value = "!!str", d.String()
		}
	case t == reflect.TypeFor[netip.Prefix]():
		if address, err := netip.ParseAddr(node.Value); err == nil {
			node.Value = netip.PrefixFrom(address.Unmap(), address.Unmap().BitLen()).String()
		} else if _, err := netip.ParsePrefix(node.Value); err != nil {
			refuse("%s: expected an IP address or a network, such as 10.0.0.1 or 10.0.0.0/8, not %q", name, node.Value)
		}
	case pointer.Implements(readsOwn):
		if err := reflect.New(t).Interface().(yaml.Unmarshaler).UnmarshalYAML(node); err != nil {
			refuse("%s: %s", name, strings.TrimPrefix(err.Error(), fmt.Sprintf("line %d: ", node.Line)))
		}
	case pointer.Implements(readText):
		if err := reflect.New(t).Interface().(encoding.TextUnmarshaler).UnmarshalText([]byte(node.Value)); err != nil {
			refuse("%s: invalid value %q: %v", name, node.Value, err)
		}
	case t.Kind() == reflect.Int && node.Kind == yaml.ScalarNode:
		// The library would read 010 as eight, truncate 1.5 to one, and reject "10", which is how templates write numbers.
		n, err := strconv.ParseFloat(strings.ReplaceAll(node.Value, "_", ""), 64)
		if ambiguous := textfile.CheckNumber(node.Value); ambiguous != nil {
			refuse("%s: %s is ambiguous: %v", name, node.Value, ambiguous)
		} else if err == nil && n != math.Trunc(n) {
			refuse("%s: expected a whole number, not %q", name, node.Value)
		} else if err == nil {
			node.Tag, node.Style, node.Value = "", 0, strconv.FormatFloat(n, 'f', 0, 64)
		}
	case t.Kind() == reflect.Bool:
		// The library would reject "true", which is how templates write a boolean.
		if word := strings.ToLower(node.Value); word == "true" || word == "false" {
			node.Tag, node.Style, node.Value = "!!bool", 0, word
		} else if node.Decode(new(bool)) != nil {
			refuse("%s: expected true or false, not %q", name, node.Value)
		}
	case t.Kind() == reflect.Pointer:
		f.check(name, node, t.Elem())
	case t.Kind() == reflect.Slice:
		if node.Kind != yaml.SequenceNode {
			refuse("%s: expected a list, written as [a, b] or as lines that start with a hyphen", name)
		}
		for i, part := range node.Content {
			f.check(fmt.Sprintf("%s[%d]", name, i), part, t.Elem())
		}
	case t.Kind() == reflect.Struct, t.Kind() == reflect.Map:
		if node.Kind != yaml.MappingNode {
			refuse("%s: expected a mapping, with one key: value pair per line", name)
			return
		}
		f.checkMembers(name, node, t)
	}
}

func (f *faults) checkMembers(name string, node *yaml.Node, t reflect.Type) {
	inside := strings.TrimPrefix(name+".", ".")
	for i := 0; i+1 < len(node.Content); i += 2 {
		key, value := node.Content[i], node.Content[i+1]
		switch {
		case key.Value == "<<" && value.Kind == yaml.SequenceNode:
			for _, merged := range value.Content {
				f.check(name, merged, t)
			}
		case key.Value == "<<": // the fields of another group
			f.check(name, value, t)
		case t.Kind() == reflect.Map:
			f.check(inside+key.Value, value, t.Elem())
		default:
			if field, ok := fieldOf(t, key.Value); ok {
				f.check(inside+key.Value, value, field.Type)
			} else {
				f.add(key.Line, "unknown key %q: valid keys are %s", key.Value, strings.Join(keysOf(t), ", "))
			}
		}
	}
}

func fieldOf(t reflect.Type, key string) (reflect.StructField, bool) {
	for field := range t.Fields() {
		if key != "" && keyOf(field) == key {
			return field, true
		}
	}
	return reflect.StructField{}, false
}

func keysOf(t reflect.Type) (keys []string) {
	for field := range t.Fields() {
		if field.IsExported() {
			keys = append(keys, keyOf(field))
		}
	}
	return keys
}

func keyOf(field reflect.StructField) string {
	key, _, _ := strings.Cut(field.Tag.Get("yaml"), ",")
	return key
}

var step = regexp.MustCompile(`^([a-z_]+)((?:\[[0-9]+\])*)$`)

// lineOf returns the line of the setting that starts a sentence ("access_keys[0].id: …"), else of its enclosing group, or 0.
func lineOf(root *yaml.Node, sentence string) (line int) {
	name, _, _ := strings.Cut(sentence, ": ")
	node := root
	for part := range strings.SplitSeq(name, ".") {
		m := step.FindStringSubmatch(part)
		if m == nil {
			return line
		}
		key := 0
		if node, key = memberOf(node, m[1]); node == nil {
			return line
		}
		line = key
		for index := range strings.SplitSeq(strings.Trim(m[2], "[]"), "][") {
			i, err := strconv.Atoi(index)
			if err != nil {
				break // there is none
			}
			if node.Kind != yaml.SequenceNode || i >= len(node.Content) {
				return line
			}
			node = node.Content[i]
			line = node.Line
		}
	}
	return line
}

// memberOf returns the value of a field, and the line of its name.
func memberOf(node *yaml.Node, name string) (*yaml.Node, int) {
	if node.Kind == yaml.AliasNode {
		node = node.Alias
	}
	if node.Kind != yaml.MappingNode {
		return nil, 0
	}
	for i := 0; i+1 < len(node.Content); i += 2 {
		if node.Content[i].Value == name {
			return node.Content[i+1], node.Content[i].Line
		}
	}
	return nil, 0
}
