package sqs

import (
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// In the Query protocol a request is a flat form. Lists and maps are numbered from 1, and some clients leave the number out if
// there is one. This file converts a form to the JSON protocol's structure.

// listMembers are the fields that are lists of strings, by the names of their parameters.
var listMembers = map[string]string{
	"AttributeName": "AttributeNames", "MessageSystemAttributeName": "MessageSystemAttributeNames", "MessageAttributeName": "MessageAttributeNames",
	"TagKey": "TagKeys", "AWSAccountId": "AWSAccountIds", "ActionName": "Actions",
}

// mapMembers are those that are maps, with the parts of their entries.
var mapMembers = map[string]struct{ member, key, value string }{
	"Attribute":              {"Attributes", "Name", "Value"},
	"Tag":                    {"Tags", "Key", "Value"},
	"MessageAttribute":       {"MessageAttributes", "Name", "Value"},
	"MessageSystemAttribute": {"MessageSystemAttributes", "Name", "Value"},
}

// emptyMembers are fields with which some clients mark a list or a map as empty.
var emptyMembers = []string{
	"Entries", "AttributeNames", "MessageSystemAttributeNames", "MessageAttributeNames", "TagKeys", "AWSAccountIds", "Actions",
	"Attributes", "Tags", "MessageAttributes", "MessageSystemAttributes",
}

// structured returns the fields of a form. entry is the prefix of batch entries, or "" within an entry: they do not nest.
func structured(entry string, form url.Values) (map[string]any, error) {
	out := make(map[string]any)
	groups := make(map[string]map[int]url.Values) // parts of lists, maps and entries, by name and number
	for name, values := range form {
		first, rest, _ := strings.Cut(name, ".")
		_, isList := listMembers[first]
		_, isMap := mapMembers[first]
		if !isList && !isMap && (entry == "" || first != entry) {
			if !slices.Contains(emptyMembers, name) {
				out[name] = values[0]
			}
			continue
		}
		number, part, _ := strings.Cut(rest, ".")
		n, err := strconv.Atoi(number)
		if err != nil { // there is one
			n, part = 0, rest
		}
		if groups[first] == nil {
			groups[first] = make(map[int]url.Values)
		}
		if groups[first][n] == nil {
			groups[first][n] = make(url.Values)
		}
		groups[first][n][part] = values
	}
	for name, parts := range groups {
		numbers := slices.Sorted(maps.Keys(parts))
		if member, ok := listMembers[name]; ok {
			var all []any
			for _, n := range numbers {
				all = append(all, parts[n].Get(""))
			}
			out[member] = all
			continue
		}
		if m, ok := mapMembers[name]; ok {
			all := make(map[string]any)
			for _, n := range numbers {
				all[parts[n].Get(m.key)] = valueOf(parts[n], m.value)
			}
			out[m.member] = all
			continue
		}
		if len(numbers) > maxEntries {
			return nil, tooManyEntries(len(numbers))
		}
		var entries []any
		for _, n := range numbers {
			fields, err := structured("", parts[n])
			if err != nil {
				return nil, err
			}
			entries = append(entries, fields)
		}
		out["Entries"] = entries
	}
	return out, nil
}

// valueOf is the value of a map's entry: a text, or an object if it has parts.
func valueOf(parts url.Values, name string) any {
	object := make(map[string]any)
	for part, values := range parts {
		if member, ok := strings.CutPrefix(part, name+"."); ok {
			object[member] = values[0]
		}
	}
	if len(object) > 0 {
		return object
	}
	return parts.Get(name)
}
