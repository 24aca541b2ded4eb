package wronginput

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// A tree is decoded JSON. A query and the parameters of a path are trees too, of strings only.
type tree = any

// variant is a tree with one wrong value.
type variant struct {
	field, fault string
	tree         tree
}

type fault struct {
	name  string
	value tree
}

// faultsOf returns the wrong values for a valid one. typed is set for JSON, which can also have the wrong type.
func faultsOf(valid tree, typed bool) []fault {
	switch valid := valid.(type) {
	case float64:
		return []fault{{"negative", -1}, {"huge", 1e15}, {"fraction", 1.5}, {"text", "wrong"}}
	case bool:
		return []fault{{"text", "wrong"}}
	case []tree:
		return []fault{{"empty", []tree{}}, {"text", "wrong"}, {"many", slices.Repeat([]tree{required(valid[0])}, 1001)}}
	case map[string]tree:
		return []fault{{"text", "wrong"}}
	}
	text := valid.(string)
	faults := []fault{{"empty", ""}, {"malformed", "wrong value!"}, {"long", strings.Repeat("x", 2000)}}
	if _, err := strconv.Atoi(text); err == nil {
		faults = append(faults, fault{"negative", "-1"}, fault{"huge", "999999999"})
	}
	if isObject := strings.HasPrefix(text, "$") && text != "$new"; isObject {
		faults = append(faults, fault{"absent", "$absent_" + text[1:]})
	}
	if typed {
		faults = append(faults, fault{"number", 7})
	}
	return faults
}

// required returns a tree without its optional fields.
func required(t tree) tree {
	switch t := t.(type) {
	case []tree:
		return []tree{required(t[0])}
	case map[string]tree:
		fields := make(map[string]tree)
		for name, value := range t {
			if !strings.HasPrefix(name, "?") {
				fields[name] = required(value)
			}
		}
		return fields
	}
	return t
}

// variantsOf spoils each value inside a tree in turn.
func variantsOf(t tree, field string, typed bool) (all []variant) {
	switch t := t.(type) {
	case []tree:
		for _, v := range spoil(t[0], field+"[]", typed) {
			all = append(all, variant{v.field, v.fault, []tree{v.tree}})
		}
	case map[string]tree:
		with := func(name string, value tree) map[string]tree {
			fields := required(t).(map[string]tree)
			fields[name] = value
			return fields
		}
		for _, key := range slices.Sorted(maps.Keys(t)) {
			name, optional := strings.CutPrefix(key, "?")
			inner := strings.TrimPrefix(field+"."+name, ".")
			if !optional {
				without := required(t).(map[string]tree)
				delete(without, name)
				all = append(all, variant{inner, "missing", without})
			}
			for _, v := range spoil(t[key], inner, typed) {
				all = append(all, variant{v.field, v.fault, with(name, v.tree)})
			}
		}
		if typed {
			all = append(all, variant{strings.TrimPrefix(field+".unknown", "."), "number", with("unknown", 7)})
		}
	}
	return all
}

// spoil replaces a value with each of its faults, and then spoils the values inside it.
func spoil(t tree, field string, typed bool) (all []variant) {
	for _, f := range faultsOf(t, typed) {
		all = append(all, variant{field, f.name, f.value})
	}
	return append(all, variantsOf(t, field, typed)...)
}
