package definitions

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"

	"dms/facade/api"
	"dms/mapping/domain"
	"dms/tenancy/base/textfile"

	"go.yaml.in/yaml/v3"
)

// The types that the YAML library gives to values.
const (
	nullTag  = "!!null"
	mergeTag = "!!merge"
	strTag   = "!!str"
	boolTag  = "!!bool"
	intTag   = "!!int"
	floatTag = "!!float"
)

// Limits of a file after its aliases are expanded.
const (
	// maxExpanded limits the length of all keys and values, plus nodeSize for each. Only aliases can exceed it.
	maxExpanded = 8 << 20
	nodeSize    = 16
	// maxObjects limits the elements of all lists. An export of 1 MiB has fewer.
	maxObjects    = 100_000
	maxMergeDepth = 8
)

// perByte is an upper bound on the memory of a decoded file for each byte of its expanded size.
const perByte = 5

// decoder fills a File from a syntax tree. Unlike the YAML library it names the field in each error, and takes linear time.
type decoder struct {
	problems
	ctx      context.Context
	meter    *meter
	warnings warnings
	secrets  map[string]string // by their reference, ${NAME}
	expanded int
	objects  int
	stopped  bool  // by a limit or a failure
	failure  error // of ctx or the meter
}

// spend reports whether the decoder may go on with a value of this size, which needs extra bytes of memory.
func (d *decoder) spend(line, size, extra int) bool {
	if d.stopped {
		return false
	}
	if d.expanded += size; d.expanded > maxExpanded || d.objects > maxObjects {
		d.add(line, "the file has too many values: split it")
		d.stopped = true
		return false
	}
	if d.failure = d.ctx.Err(); d.failure == nil {
		d.failure = d.meter.charge(int64(perByte*size + extra))
	}
	d.stopped = d.failure != nil
	return !d.stopped
}

func resolved(node *yaml.Node) *yaml.Node {
	if node.Kind == yaml.AliasNode {
		return node.Alias
	}
	return node
}

// visit resolves an alias. It returns nil for null, and when the decoder has stopped.
func (d *decoder) visit(node *yaml.Node) *yaml.Node {
	if node = resolved(node); !d.spend(node.Line, nodeSize+len(node.Value), 0) || node.Tag == nullTag {
		return nil
	}
	if d.hasSecret(node.Value) {
		d.add(node.Line, "plans would show this secret: use it only in secret, authorization, or the password or query of a url")
	} else if textfile.HasVariable(node.Value) {
		d.warn(node.Line, "the value contains a template variable, which DMS does not expand unless it is ${NAME} and listed under variables or secrets")
	}
	return node
}

// isBlank reports whether nothing was written for a value. isNullWord reports whether it is null or ~.
func isBlank(node *yaml.Node) bool {
	return resolved(node).Tag == nullTag && resolved(node).Value == ""
}
func isNullWord(node *yaml.Node) bool { return resolved(node).Tag == nullTag && !isBlank(node) }

func (d *decoder) decode(name string, node *yaml.Node, into reflect.Value) {
	if node = d.visit(d.withSecrets(name, node)); node == nil {
		return
	}
	if into.Kind() == reflect.Pointer {
		into.Set(reflect.New(into.Type().Elem()))
		into = into.Elem()
	}
	switch into.Kind() {
	case reflect.Struct:
		d.object(name, node, into)
	case reflect.Map:
		d.textMap(name, node, into)
	case reflect.Slice:
		d.list(name, node, into)
	default:
		d.scalar(name, node, into)
	}
}

func (d *decoder) list(name string, node *yaml.Node, into reflect.Value) {
	if node.Kind != yaml.SequenceNode {
		d.add(node.Line, "%s must be a list", name)
		return
	}
	if d.objects += len(node.Content); !d.spend(node.Line, 0, int(into.Type().Elem().Size())*len(node.Content)) {
		return
	}
	if len(node.Content) == 0 && into.Type() == reflect.TypeFor[[]Webhook]() { // unlike an omitted list, it removes the webhooks
		into.Set(reflect.ValueOf([]Webhook{}))
	}
	into.Grow(len(node.Content))
	element := "an element of " + name
	for _, child := range node.Content {
		switch {
		case isBlank(child):
		case isNullWord(child):
			d.add(child.Line, "%s is null: remove it, or put it in quotes if it is a name", element)
		default:
			into.SetLen(into.Len() + 1)
			d.decode(element, child, into.Index(into.Len()-1))
		}
	}
}

func (d *decoder) scalar(name string, node *yaml.Node, into reflect.Value) {
	text := node.Value
	if into.Kind() == reflect.String {
		d.checkQuotes(name, node)
	} else if into.Kind() != reflect.Bool {
		text = d.number(name, node)
	}
	if want, ok := setScalar(text, into); !ok || node.Kind != yaml.ScalarNode {
		d.add(node.Line, "%s must be %s", name, want+unitHints[units[name]])
	}
}

// setScalar converts text by the type of its field, so that the name 007 stays text and the number 010 is ten.
func setScalar(text string, into reflect.Value) (want string, ok bool) {
	switch into.Kind() {
	case reflect.Int:
		n, err := strconv.ParseFloat(text, 64)
		into.SetInt(int64(n))
		return "a whole number", err == nil && n == math.Trunc(n) && math.Abs(n) <= math.MaxInt32
	case reflect.Int64:
		n, err := textfile.ParseBytes(text)
		into.SetInt(n)
		return "a size, such as 1048576 or 512MiB", err == nil && n <= domain.HighestMaxBytes
	case reflect.Float64:
		n, err := strconv.ParseFloat(text, 64)
		into.SetFloat(n)
		return "a number", err == nil && math.Abs(n) <= math.MaxFloat64
	case reflect.Bool:
		into.SetBool(strings.EqualFold(text, "true"))
		return "true or false", into.Bool() || strings.EqualFold(text, "false")
	}
	into.SetString(text)
	return "a string", true
}

// object decodes a struct. A name alone stands for an object without other fields.
func (d *decoder) object(name string, node *yaml.Node, into reflect.Value) {
	if p, ok := into.Addr().Interface().(interface{ setLine(int) }); ok {
		p.setLine(node.Line)
	}
	if node.Kind == yaml.ScalarNode && into.FieldByName("Name").IsValid() {
		d.scalar("name", node, into.FieldByName("Name"))
		return
	}
	fields := fieldsOf(into.Type())
	d.pairs(name, node, func(key, value *yaml.Node) {
		switch i := slices.Index(fields.names, key.Value); {
		case i >= 0:
			field := into.FieldByIndex(fields.indexes[i])
			d.checkValue(key, value)
			d.checkEmpty(key, value, field.Kind())
			d.decode(key.Value, value, field)
		case into.Type() == reflect.TypeFor[File]() && strings.HasPrefix(key.Value, "x-"): // holds anchors
		case api.ReplacedFields[name+"."+key.Value] != "":
			d.add(key.Line, "%s.%s has been removed; use %s", name, key.Value, api.ReplacedFields[name+"."+key.Value])
		case slices.Contains([]string{"rabbit_version", "vhosts", "exchanges"}, key.Value):
			d.add(key.Line, "unknown field %q: RabbitMQ definitions cannot be imported", key.Value)
		default:
			d.add(key.Line, "unknown field %.64q: expected %s", key.Value, fields.listed)
		}
	})
}

type fieldList struct {
	names   []string
	indexes [][]int
	listed  string
}

var fieldLists sync.Map // by reflect.Type

func fieldsOf(t reflect.Type) *fieldList {
	if known, ok := fieldLists.Load(t); ok {
		return known.(*fieldList)
	}
	l := new(fieldList)
	for _, field := range reflect.VisibleFields(t) { // with those of embedded structs
		if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); name != "" {
			l.names, l.indexes = append(l.names, name), append(l.indexes, field.Index)
		}
	}
	l.listed = strings.Join(l.names, ", ")
	fieldLists.Store(t, l)
	return l
}

// checkValue reports a probably lost value: null counts as omitted, and omitting these fields changes how messages are routed.
func (d *decoder) checkValue(key, value *yaml.Node) {
	switch key.Value {
	case "sqs_attributes":
		if resolved(value).Tag == nullTag {
			d.add(key.Line, "sqs_attributes has no value: write {} for an SQS queue with default settings, or remove the field")
		}
	case "filter", "target", "delivery", "retry", "dead_letter_queue", "queue", "group", "authorization":
		if isBlank(value) {
			d.add(key.Line, "%s has no value: add one, or remove the field", key.Value)
		}
	}
	switch key.Value {
	case "description", "filter", "name", "url", "secret", "authorization", "value":
		d.checkComment(key, value)
	}
}

// checkEmpty warns of an empty setting, as from an unset template variable. It counts as omitted, except in a pointer field.
func (d *decoder) checkEmpty(key, value *yaml.Node, kind reflect.Kind) {
	switch {
	case kind == reflect.Slice, kind == reflect.Map, key.Value == "description":
	case isBlank(value), kind == reflect.String && resolved(value).Tag == strTag && resolved(value).Value == "":
		d.warn(key.Line, "%s has no value and counts as omitted: add a value, or remove the field", key.Value)
	}
}

func (d *decoder) warn(line int, format string, args ...any) {
	d.warnings.add(fmt.Sprint("line ", line), format, args...)
}

// checkComment warns of free text that a comment may have cut short, as in "description: Order #1".
func (d *decoder) checkComment(key, value *yaml.Node) {
	comment := cmp.Or(value.LineComment, key.LineComment)
	if value.Kind == yaml.ScalarNode && value.Style == 0 && len(comment) > 1 && !strings.Contains("# \t", comment[1:2]) {
		d.warn(value.Line, `the value of %.64q ends before " #", which starts a comment: `+
			`put the value in quotes, or add a space after "#"`, key.Value)
	}
}

// pairs calls f for the entries of a mapping, and then for the merged entries that it does not override.
func (d *decoder) pairs(name string, node *yaml.Node, f func(key, value *yaml.Node)) {
	// givenIn numbers the mapping in which each key was last seen.
	givenIn, mappings := make(map[string]int), 0
	var read func(name string, node *yaml.Node, depth int)
	read = func(name string, node *yaml.Node, depth int) {
		switch mappings++; {
		case node.Kind != yaml.MappingNode:
			d.add(node.Line, "%s must be a mapping of keys to values", name)
			return
		case depth > maxMergeDepth:
			d.add(node.Line, "merge keys are nested too deeply")
			return
		}
		var merged [][]*yaml.Node
		for pair := range slices.Chunk(node.Content, 2) {
			switch key, value := d.visit(pair[0]), pair[1]; {
			case d.stopped:
				return
			case key == nil || key.Kind != yaml.ScalarNode:
				d.add(pair[0].Line, "a key must be a string: put it in quotes")
			case key.Tag == mergeTag && value.Kind == yaml.SequenceNode:
				merged = append(merged, value.Content)
			case key.Tag == mergeTag:
				merged = append(merged, pair[1:])
			case givenIn[key.Value] == mappings:
				d.add(key.Line, "%.64q is given twice", key.Value)
			default:
				if givenIn[key.Value] == 0 {
					f(key, value)
				}
				givenIn[key.Value] = mappings
			}
		}
		for _, others := range merged {
			for _, other := range others {
				if other = d.visit(other); other != nil {
					read("a merged value", other, depth+1)
				}
			}
		}
	}
	read(name, node, 0)
}
