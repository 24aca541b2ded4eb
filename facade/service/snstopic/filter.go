package snstopic

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"dms/facade/aws/awserr"
)

const (
	scopeAttributes = "MessageAttributes"
	scopeBody       = "MessageBody"

	maxKeys         = 5
	maxCombinations = 150
	maxDepth        = 32       // of the paths in a new body policy
	maxPathBytes    = 64 << 10 // of all paths, in which nested keys repeat their parents
)

// filter is a compiled filter policy. As on AWS, a nested key and a key with dots name the same path.
type filter struct {
	onBody    bool
	branches  []branch // one for each choice of $or; a message must match any
	depth     int      // of the longest path
	pathBytes int      // above maxPathBytes, the paths are missing and the policy cannot be evaluated
}

// branch lists the keys that must all match, sorted so that those below one object are adjacent.
type branch []*leaf

// leaf matches the value at one path, by any of its conditions.
type leaf struct {
	path       string
	exact      map[any]bool // strings, float64s, bools and nil
	conditions []condition
	ifAbsent   bool // {"exists": false}
}

type pattern struct {
	branches     []branch
	keys         int // of the longest branch
	combinations int
}

// parseFilter compiles a policy whose size has been checked. It returns nil for an empty one.
func parseFilter(policy, scope string) (*filter, error) {
	if policy == "" {
		return nil, nil
	}
	var object map[string]any
	if err := json.Unmarshal([]byte(policy), &object); err != nil {
		return nil, awserr.Invalid(FilterPolicy, "%s", err.Error())
	}
	f := &filter{onBody: scope == scopeBody}
	p, err := f.parsePattern(object, nil)
	for _, b := range p.branches {
		slices.SortFunc(b, func(x, y *leaf) int { return cmp.Compare(x.path, y.path) })
	}
	f.branches = p.branches
	return f, err
}

// checkNewFilter also applies the limits from which stored policies are exempt.
func checkNewFilter(policy, scope string) error {
	switch f, err := parseFilter(policy, scope); {
	case f == nil || err != nil:
		return err
	case f.onBody && f.depth > maxDepth:
		return awserr.Invalid(FilterPolicy, "keys must be nested at most %d deep", maxDepth)
	case f.pathBytes > maxPathBytes:
		return awserr.Invalid(FilterPolicy, "the keys must have at most %d bytes in total, each counted with its parents", maxPathBytes)
	}
	return nil
}

func (f *filter) parsePattern(object map[string]any, parents []string) (p pattern, err error) {
	if len(object) == 0 {
		return p, awserr.Invalid(FilterPolicy, "nested policies and the elements of $or must be non-empty objects")
	}
	p.combinations = 1
	for _, key := range slices.Sorted(maps.Keys(object)) {
		var part pattern
		list, _ := object[key].([]any)
		switch nested, isObject := object[key].(map[string]any); {
		case key == "$or":
			part, err = f.parseAlternatives(list, parents)
		case isObject && !f.onBody:
			err = awserr.Invalid(FilterPolicy, "the nested key %q requires %s %s", key, FilterPolicyScope, scopeBody)
		case isObject:
			part, err = f.parsePattern(nested, append(parents, key))
		default:
			part, err = f.parseLeaf(append(parents, key), list)
		}
		if err == nil {
			err = p.require(part)
		}
		if err != nil {
			return p, err
		}
	}
	return p, nil
}

func (p *pattern) require(part pattern) error {
	p.keys += part.keys
	p.combinations *= part.combinations
	switch {
	case p.keys > maxKeys:
		return awserr.Invalid(FilterPolicy, "must have at most %d keys", maxKeys)
	case p.combinations > maxCombinations:
		return awserr.Invalid(FilterPolicy, "must have at most %d combinations of values", maxCombinations)
	case p.branches == nil:
		p.branches = part.branches
		return nil
	}
	var product []branch
	for _, a := range p.branches {
		for _, b := range part.branches {
			product = append(product, slices.Concat(a, b))
		}
	}
	p.branches = product
	return nil
}

func (f *filter) parseAlternatives(list []any, parents []string) (p pattern, err error) {
	if len(list) < 2 || len(list) > maxCombinations {
		return p, awserr.Invalid(FilterPolicy, "$or must be an array of 2 to %d policies", maxCombinations)
	}
	for _, element := range list {
		object, _ := element.(map[string]any)
		alternative, err := f.parsePattern(object, parents)
		if err != nil {
			return p, err
		}
		p.branches = append(p.branches, alternative.branches...)
		p.keys, p.combinations = max(p.keys, alternative.keys), p.combinations+alternative.combinations
		if p.combinations > maxCombinations {
			break // the caller rejects it
		}
	}
	return p, nil
}

func (f *filter) parseLeaf(keys []string, list []any) (pattern, error) {
	key := keys[len(keys)-1]
	if len(list) == 0 || len(list) > maxCombinations {
		return pattern{}, awserr.Invalid(FilterPolicy, "%q must be an array of 1 to %d values", key, maxCombinations)
	}
	l := &leaf{exact: make(map[any]bool)}
	if f.pathBytes <= maxPathBytes {
		l.path = strings.Join(keys, ".")
		f.pathBytes, f.depth = f.pathBytes+len(l.path), max(f.depth, 1+strings.Count(l.path, "."))
	}
	for _, element := range list {
		if err := l.add(element); err != nil {
			return pattern{}, awserr.Invalid(FilterPolicy, "key %q: %s", key, err.Error())
		}
	}
	return pattern{branches: []branch{{l}}, keys: 1, combinations: len(list)}, nil
}
