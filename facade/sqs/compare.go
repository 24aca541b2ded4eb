package sqs

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
)

// Differs returns an error if an existing queue does not have the attributes that CreateQueue asks for. It compares values, not
// their spelling.
func (a Attributes) Differs(wanted Attributes) error {
	base := maps.Clone(a)
	delete(base, throughputLimit) // which restricts other attributes
	want, err := base.Set(wanted, true)
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		if !a.same(want, name) {
			return Errorf(QueueNameExists, "A queue already exists with the same name and a different value for attribute %s", name)
		}
	}
	return nil
}

// same reports whether an attribute has the value that want gives it.
func (a Attributes) same(want Attributes, name string) bool {
	_, isNumber := numbers[name]
	switch {
	case a[name] == want[name]:
		return true
	case isNumber:
		return a.Number(name) == want.Number(name)
	case name == managedEncryption: // if unset, a client may pass the default of AWS or the value that it has read
		return a[name] == ""
	case choices[name] != nil:
		return a[name] == "" && want[name] == choices[name][0]
	case name == RedrivePolicy:
		return a.Redrive() == want.Redrive()
	case name == Policy || name == RedriveAllowPolicy:
		var x, y any
		return max(len(a[name]), len(want[name])) <= maxPolicy &&
			json.Unmarshal([]byte(a[name]), &x) == nil && json.Unmarshal([]byte(want[name]), &y) == nil && reflect.DeepEqual(x, y)
	}
	return false
}
