package natspriv

import (
	"fmt"
	"reflect"
	"slices"
	"sync/atomic"
)

// fieldOf returns a pointer to an unexported struct field, or an error if no field has that name and type T.
func fieldOf[T any](of reflect.Value, name string) (*T, error) {
	f := fieldNamed(of, name)
	if !f.IsValid() || f.Type() != reflect.TypeFor[T]() {
		return nil, fmt.Errorf("%v has no field %s of type %v", of.Type(), name, reflect.TypeFor[T]())
	}
	return (*T)(f.Addr().UnsafePointer()), nil
}

type fieldLocation struct {
	of    reflect.Type
	name  string
	index []int
}

// fieldCache is a list, because scanning a few fields is faster than hashing a type, and a heartbeat needs a dozen per group.
var fieldCache atomic.Value // holds a []fieldLocation

// fieldNamed is a cached FieldByName, which would otherwise scan the ninety fields of a Raft node on each call.
func fieldNamed(of reflect.Value, name string) reflect.Value {
	known, _ := fieldCache.Load().([]fieldLocation)
	for i := range known {
		if p := &known[i]; p.name == name && p.of == of.Type() {
			return of.FieldByIndex(p.index)
		}
	}
	f, ok := of.Type().FieldByName(name)
	if !ok {
		return reflect.Value{}
	}
	fieldCache.Store(append(slices.Clip(known), fieldLocation{of.Type(), name, f.Index})) // a concurrent addition may be lost, which costs another lookup
	return of.FieldByIndex(f.Index)
}
