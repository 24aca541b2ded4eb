package definitions

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"dms/facade/sqs"

	"go.yaml.in/yaml/v3"
)

const (
	nullTag  = "!!null"
	mergeTag = "!!merge"
	// maxMergeDepth ends cycles of YAML merge keys.
	maxMergeDepth = 8
	// nodeCost is what each value takes from the budget, besides its length.
	nodeCost = 16
)

// decoder fills a File from a syntax tree. Unlike the YAML library it names the field in each error, and takes linear time.
type decoder struct {
	problems
	budget int // bytes; limits the expansion of aliases
}

// visit resolves an alias. It returns nil for null, and when the budget is spent.
func (d *decoder) visit(node *yaml.Node) *yaml.Node {
	if d.budget < 0 {
		return nil
	}
	if node.Kind == yaml.AliasNode {
		node = node.Alias
	}
	if d.budget -= nodeCost + len(node.Value); d.budget < 0 {
		d.add(node.Line, "the file has too many values: split it")
	}
	if d.budget < 0 || node.Tag == nullTag {
		return nil
	}
	return node
}

func (d *decoder) decode(name string, node *yaml.Node, into reflect.Value) {
	if node = d.visit(node); node == nil {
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
		if node.Kind != yaml.SequenceNode {
			d.add(node.Line, "%s must be a list", name)
			return
		}
		for _, child := range node.Content {
			if child = d.visit(child); child != nil {
				element := reflect.New(into.Type().Elem()).Elem()
				d.decode("an element of "+name, child, element)
				into.Set(reflect.Append(into, element))
			}
		}
	default:
		if want, ok := setScalar(node.Value, into); !ok || node.Kind != yaml.ScalarNode {
			d.add(node.Line, "%s must be %s", name, want)
		}
	}
}

// setScalar converts text by the type of its field, so that the name 007 stays text and the number 010 is ten.
func setScalar(text string, into reflect.Value) (want string, ok bool) {
	n, err := strconv.ParseFloat(text, 64)
	switch into.Kind() {
	case reflect.Int:
		into.SetInt(int64(n))
		return "a whole number", err == nil && n == math.Trunc(n) && math.Abs(n) <= math.MaxInt32
	case reflect.Float64:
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
	if field := into.FieldByName("Name"); field.IsValid() && node.Kind == yaml.ScalarNode {
		field.SetString(node.Value)
		return
	}
	var names []string
	var fields []reflect.Value
	for field := range into.Type().Fields() {
		if tag, _, _ := strings.Cut(field.Tag.Get("json"), ","); tag != "" {
			names, fields = append(names, tag), append(fields, into.FieldByIndex(field.Index))
		}
	}
	d.pairs(name, node, map[string]bool{}, 0, func(key, value *yaml.Node) {
		switch i := slices.Index(names, key.Value); {
		case i >= 0:
			d.decode(key.Value, value, fields[i])
		case slices.Contains([]string{"rabbit_version", "vhosts", "exchanges"}, key.Value):
			d.add(key.Line, "unknown field %q: RabbitMQ definitions cannot be imported", key.Value)
		default:
			d.add(key.Line, "unknown field %.64q: expected %s", key.Value, strings.Join(names, ", "))
		}
	})
}

// textMap decodes attributes or tags. Tags may also be a list, as in the REST API.
func (d *decoder) textMap(name string, node *yaml.Node, into reflect.Value) {
	all := make(map[string]string)
	into.Set(reflect.ValueOf(all))
	if node.Kind != yaml.SequenceNode || into.Type() != reflect.TypeFor[sqs.Tags]() {
		d.pairs(name, node, map[string]bool{}, 0, func(key, value *yaml.Node) {
			var text string
			d.decode(fmt.Sprintf("%.64q in %s", key.Value, name), value, reflect.ValueOf(&text).Elem())
			all[key.Value] = text
		})
		return
	}
	var list []struct {
		Key   string `json:"key"`
		Value string `json:"value"`
	}
	d.decode(name, node, reflect.ValueOf(&list).Elem())
	for _, tag := range list {
		if _, twice := all[tag.Key]; twice {
			d.add(node.Line, "tag %.64q is given twice", tag.Key)
		}
		all[tag.Key] = tag.Value
	}
}

// pairs calls f for the entries of a mapping, and then for the merged entries that it does not override.
func (d *decoder) pairs(name string, node *yaml.Node, seen map[string]bool, depth int, f func(key, value *yaml.Node)) {
	switch {
	case node.Kind != yaml.MappingNode:
		d.add(node.Line, "%s must be a mapping of keys to values", name)
		return
	case depth > maxMergeDepth:
		d.add(node.Line, "merge keys are nested too deeply")
		return
	}
	var merged []*yaml.Node
	for pair := range slices.Chunk(node.Content, 2) {
		switch key, value := d.visit(pair[0]), pair[1]; {
		case d.budget < 0:
			return
		case key == nil || key.Kind != yaml.ScalarNode:
			d.add(pair[0].Line, "a key must be a string")
		case key.Tag == mergeTag && value.Kind == yaml.SequenceNode:
			merged = append(merged, value.Content...)
		case key.Tag == mergeTag:
			merged = append(merged, value)
		case !seen[key.Value]:
			seen[key.Value] = true
			f(key, value)
		case depth == 0:
			d.add(key.Line, "%.64q is given twice", key.Value)
		}
	}
	for _, other := range merged {
		if other = d.visit(other); other != nil {
			d.pairs("a merged value", other, seen, depth+1, f)
		}
	}
}
