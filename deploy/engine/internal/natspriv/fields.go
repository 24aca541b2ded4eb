package natspriv

import (
	"fmt"
	"reflect"
	"slices"
	"sync/atomic"
)

// fieldOf points to a field that the server does not export.
func fieldOf[T any](of reflect.Value, name string) (*T, error) {
	f := fieldNamed(of, name)
	if !f.IsValid() || f.Type() != reflect.TypeFor[T]() {
		return nil, fmt.Errorf("%v has no field %s of type %v", of.Type(), name, reflect.TypeFor[T]())
	}
	return (*T)(f.Addr().UnsafePointer()), nil
}

// fieldPlace is where a struct has a field.
type fieldPlace struct {
	of    reflect.Type
	name  string
	index []int
}

// fieldPlaces are the few that were looked for. Roll calls need a dozen for each group, and a list is faster than hashing a type.
var fieldPlaces atomic.Value // []fieldPlace

// fieldNamed is FieldByName, which goes through the ninety fields of a Raft node each time.
func fieldNamed(of reflect.Value, name string) reflect.Value {
	known, _ := fieldPlaces.Load().([]fieldPlace)
	for i := range known {
		if p := &known[i]; p.name == name && p.of == of.Type() {
			return of.FieldByIndex(p.index)
		}
	}
	f, ok := of.Type().FieldByName(name)
	if !ok {
		return reflect.Value{}
	}
	fieldPlaces.Store(append(slices.Clip(known), fieldPlace{of.Type(), name, f.Index})) // one that was added meanwhile is looked for again
	return of.FieldByIndex(f.Index)
}
