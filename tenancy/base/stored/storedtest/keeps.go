// Package storedtest tests types of stored records.
package storedtest

import (
	"encoding"
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"

	"dms/tenancy/base/stored"

	"github.com/google/go-cmp/cmp"
)

// Keeps fills every field of a record, given as a pointer to its zero value, adds an unknown field to each of its objects, and checks that
// all survive being stored and read.
func Keeps(t *testing.T, record any) {
	t.Helper()
	full := reflect.ValueOf(record)
	fill(t, full.Elem())
	text, err := json.Marshal(record)
	if err != nil {
		t.Fatal(err)
	}
	again := reflect.New(full.Type().Elem())
	if err := json.Unmarshal(text, again.Interface()); err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	if diff := cmp.Diff(record, again.Interface()); diff != "" {
		t.Errorf("%T as it is read after it was stored (-want +got):\n%s", record, diff)
	}
}

func fill(t *testing.T, v reflect.Value) {
	t.Helper()
	switch {
	case v.Type() == reflect.TypeFor[stored.UnknownFields]():
		v.Field(0).SetBytes([]byte(`{"added later":{"x":[1]}}`))
		return
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)))
		return
	case v.Type() == reflect.TypeFor[json.RawMessage]():
		v.SetBytes([]byte("{}"))
		return
	}
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(true)
	case reflect.String:
		v.SetString("x")
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		v.SetInt(1)
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		v.SetUint(1)
	case reflect.Float64:
		v.SetFloat(1.5)
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(t, v.Elem())
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(t, v.Index(0))
	case reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fill(t, key)
		fill(t, value)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case reflect.Struct:
		fillStruct(t, v)
	default:
		t.Fatalf("%s in a record: say how it is filled", v.Type())
	}
}

func fillStruct(t *testing.T, v reflect.Value) {
	t.Helper()
	keeps := false
	for i := range v.NumField() {
		f := v.Type().Field(i)
		if strings.HasPrefix(f.Tag.Get("json"), "-") {
			continue
		}
		keeps = keeps || f.Type == reflect.TypeFor[stored.UnknownFields]()
		if f.Anonymous && f.Type.Kind() == reflect.Struct && f.Type != reflect.TypeFor[stored.UnknownFields]() { // its fields are promoted to this struct
			for k := range f.Type.NumField() {
				fill(t, v.Field(i).Field(k))
			}
			continue
		}
		fill(t, v.Field(i))
	}
	_, text := v.Addr().Interface().(encoding.TextMarshaler)
	if !keeps && !text {
		t.Errorf("%s loses fields that a newer version adds: embed stored.UnknownFields", v.Type())
	}
}
