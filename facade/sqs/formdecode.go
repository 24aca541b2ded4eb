package sqs

import (
	"cmp"
	"encoding/base64"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// assign stores a value of a structured form in to. It matches field names as encoding/json does, and copies no strings.
func assign(to reflect.Value, name string, value any) error {
	switch to.Kind() {
	case reflect.Pointer:
		if to.IsNil() {
			to.Set(reflect.New(to.Type().Elem()))
		}
		return assign(to.Elem(), name, value)
	case reflect.Interface:
		to.Set(reflect.ValueOf(value))
		return nil
	}
	switch value := value.(type) {
	case string:
		return assignText(to, name, value)
	case []any:
		return assignList(to, name, value)
	case map[string]any:
		if to.Kind() == reflect.Map {
			return assignMap(to, name, value)
		}
		if to.Kind() == reflect.Struct {
			return assignFields(to, value)
		}
	}
	return wrongType(name, "map")
}

func assignText(to reflect.Value, name, text string) (err error) {
	switch to := to.Addr().Interface().(type) {
	case *string:
		*to = text
	case *Int:
		return to.parse(text)
	case *[]byte:
		if *to, err = base64.StdEncoding.DecodeString(text); err != nil {
			return Errorf(InvalidParameterValue, "Value for parameter %s is invalid. Reason: Must be base64.", name)
		}
	default:
		return wrongType(name, "string")
	}
	return nil
}

func assignList(to reflect.Value, name string, list []any) error {
	if to.Kind() != reflect.Slice {
		return wrongType(name, "list")
	}
	to.Set(reflect.MakeSlice(to.Type(), len(list), len(list)))
	for i, value := range list {
		if err := assign(to.Index(i), name, value); err != nil {
			return err
		}
	}
	return nil
}

func assignMap(to reflect.Value, name string, entries map[string]any) error {
	to.Set(reflect.MakeMapWithSize(to.Type(), len(entries)))
	for key, value := range entries {
		element := reflect.New(to.Type().Elem()).Elem()
		if err := assign(element, name, value); err != nil {
			return err
		}
		to.SetMapIndex(reflect.ValueOf(key), element)
	}
	return nil
}

func assignFields(to reflect.Value, fields map[string]any) error {
	names := slices.Sorted(maps.Keys(fields))
	for _, field := range reflect.VisibleFields(to.Type()) {
		tag, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		i := slices.IndexFunc(names, func(name string) bool { return strings.EqualFold(name, cmp.Or(tag, field.Name)) })
		if i < 0 || field.Anonymous || !field.IsExported() {
			continue
		}
		if err := assign(to.FieldByIndex(field.Index), names[i], fields[names[i]]); err != nil {
			return err
		}
	}
	return nil
}

func wrongType(name, kind string) error {
	return Errorf(InvalidParameterValue, "Value for parameter %s is invalid. Reason: Must not be a %s.", name, kind)
}
