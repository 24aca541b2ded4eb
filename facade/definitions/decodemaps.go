package definitions

import (
	"bytes"
	"fmt"
	"reflect"
	"regexp"
	"strings"

	"dms/facade/api"
	"dms/facade/service/sqsqueue"
	"dms/tenancy/base/yamlfile"

	"go.yaml.in/yaml/v3"
)

// perMap is an upper bound on the memory of a map with few entries, in bytes.
const perMap = 384

var (
	// wholeDecimal matches 60.0, as which some tools write the number 60.
	wholeDecimal = regexp.MustCompile(`^(\d+)\.0+$`)
	jsonNumber   = regexp.MustCompile(`^-?(0|[1-9]\d*)(\.\d+)?([eE][-+]?\d+)?$`)
)

// textMap decodes attributes or tags. Tags may also be a list, as in the REST API and in CloudFormation.
func (d *decoder) textMap(name string, node *yaml.Node, into reflect.Value) {
	if !d.spend(node.Line, 0, perMap) {
		return
	}
	all, tags := make(map[string]string), into.Type() == reflect.TypeFor[sqsqueue.Tags]()
	into.Set(reflect.ValueOf(all))
	if tags && node.Kind == yaml.SequenceNode {
		d.tagList(node, all)
		return
	}
	d.pairs(name, node, func(key, value *yaml.Node) {
		if tags {
			all[key.Value] = d.text(name, key, value)
		} else {
			all[key.Value] = d.attribute(name, key, value)
		}
	})
}

func (d *decoder) text(name string, key, value *yaml.Node) string {
	d.checkComment(key, value)
	if isNullWord(value) {
		d.add(key.Line, `%.64q in %s is null: put the word in quotes, or write "" for an empty value`, key.Value, name)
	}
	if value = d.visit(value); value == nil {
		return ""
	}
	if value.Kind != yaml.ScalarNode {
		d.add(value.Line, "%.64q in %s must be a string", key.Value, name)
	}
	d.checkQuotes(name, key)
	d.checkQuotes(name, value)
	return value.Value
}

func (d *decoder) tagList(list *yaml.Node, all map[string]string) {
	for _, element := range list.Content {
		if element = d.visit(element); element == nil {
			continue
		}
		var key, value string
		d.pairs("an element of tags", element, func(field, text *yaml.Node) {
			switch field.Value {
			case "key", "Key":
				key = d.text("tags", field, text)
			case "value", "Value":
				value = d.text("tags", field, text)
			default:
				d.add(field.Line, "unknown field %.64q: expected key, value", field.Value)
			}
		})
		if _, twice := all[key]; twice {
			d.add(element.Line, "tag %.64q is given twice", key)
		}
		all[key] = value
	}
}

// attribute returns an SQS or SNS attribute as the string that those APIs take.
func (d *decoder) attribute(name string, key, value *yaml.Node) string {
	switch node := resolved(value); {
	case node.Tag == nullTag: // as an empty string it would remove the attribute
		d.add(key.Line, `%.64q in %s has no value: add one, or write "" to remove the attribute`, key.Value, name)
		return ""
	case node.Kind == yaml.MappingNode && strings.HasSuffix(key.Value, "Policy"):
		p := policyWriter{decoder: d, name: fmt.Sprintf("%.64s", key.Value)}
		p.write(node, 0)
		return p.String()
	case units[key.Value] != 0, node.Tag == floatTag && key.Value != "DisplayName":
		d.text(name, key, value)
		return wholeDecimal.ReplaceAllString(d.number(key.Value, node), "$1")
	}
	return d.text(name, key, value)
}

// policyWriter converts a policy from a mapping to JSON, and keeps the order of its keys.
type policyWriter struct {
	*decoder
	bytes.Buffer
	name string
}

func (p *policyWriter) write(node *yaml.Node, depth int) {
	p.visit(node)
	separator := ""
	switch node = resolved(node); {
	case p.stopped:
	case depth > yamlfile.MaxDepth:
		p.add(node.Line, "%s is nested more than %d deep", p.name, yamlfile.MaxDepth)
	case node.Kind == yaml.MappingNode:
		p.WriteByte('{')
		p.pairs(p.name, node, func(key, value *yaml.Node) {
			p.WriteString(separator)
			p.checkQuotes(p.name, key)
			p.quote(key.Value)
			p.WriteByte(':')
			p.write(value, depth+1)
			separator = ","
		})
		p.WriteByte('}')
	case node.Kind == yaml.SequenceNode:
		p.WriteByte('[')
		for _, child := range node.Content {
			p.WriteString(separator)
			p.write(child, depth+1)
			separator = ","
		}
		p.WriteByte(']')
	default:
		p.scalar(node)
	}
}

func (p *policyWriter) scalar(node *yaml.Node) {
	switch {
	case isBlank(node):
		p.add(node.Line, "a value in %s is missing", p.name)
	case node.Tag == nullTag:
		p.WriteString("null")
	case node.Tag == boolTag:
		p.WriteString(strings.ToLower(node.Value))
	case node.Tag != intTag && node.Tag != floatTag:
		p.checkComment(&yaml.Node{Value: p.name}, node)
		p.checkQuotes(p.name, node)
		p.quote(node.Value)
	case jsonNumber.MatchString(node.Value):
		p.WriteString(p.number(p.name, node))
	default: // such as 007 or 0x1F
		p.add(node.Line, "%.64s in %s is ambiguous: put it in quotes if it is a string, or write it as a JSON number", node.Value, p.name)
	}
}

func (p *policyWriter) quote(text string) {
	quoted, _ := api.Marshal(text) // a string cannot fail
	p.Write(quoted)
	p.spend(0, len(quoted)-len(text), 0) // for its escapes
}
