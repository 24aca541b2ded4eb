package domain

import (
	"reflect"
	"slices"
	"testing"
)

func TestEveryOptionIsDescribed(t *testing.T) {
	options, change := reflect.TypeFor[Options](), reflect.TypeFor[OptionsChange]()
	if n := options.NumField(); change.NumField() != n || len(AllOptions) != n {
		t.Errorf("Options has %d fields, OptionsChange has %d, and AllOptions has %d rows", n, change.NumField(), len(AllOptions))
	}
	for f := range options.Fields() {
		t.Run(f.Name, func(t *testing.T) {
			pointer, _ := change.FieldByName(f.Name)
			if pointer.Type != reflect.PointerTo(f.Type) || pointer.Tag != f.Tag {
				t.Fatalf("OptionsChange needs the field %s *%s `%s`", f.Name, f.Type, f.Tag)
			}
			i := slices.IndexFunc(AllOptions, func(o Option) bool { return f.Tag.Get("json") == o.Name+",omitempty" })
			if i < 0 {
				t.Fatal(`AllOptions has no row with the field's JSON name, or its tag lacks "omitempty"`)
			}
			option := AllOptions[i]
			for column, value := range reflect.ValueOf(option).Fields() {
				if value.IsZero() {
					t.Fatalf("its row has no %s", column.Name)
				}
			}
			example, err := option.Parse(option.Example)
			if err != nil || option.Validate(example) != nil || option.Validate(Options{}) != nil {
				t.Fatalf("the example and the default must be valid; parsing: %v", err)
			}
			if reflect.ValueOf(example).FieldByName(f.Name).IsZero() || option.Text(example) != option.Example {
				t.Fatalf("the example %q is parsed as %+v", option.Example, example)
			}
			set := example.AsChange()
			if reflect.ValueOf(set).FieldByName(f.Name).IsNil() {
				t.Fatal("its row points to another field of OptionsChange")
			}
			if set.ApplyTo(Options{}) != example {
				t.Fatal("OptionsChange.ApplyTo has no line for it")
			}
			if set.FollowedBy(OptionsChange{}).ApplyTo(Options{}) != example {
				t.Error("a later change that omits the option resets it")
			}
			var reset OptionsChange
			option.Copy(&reset, Options{})
			if set.FollowedBy(reset).ApplyTo(example) != (Options{}) {
				t.Error("a later change does not restore the default")
			}
		})
	}
}

func TestApplyingOptionsDoesNotAllocate(t *testing.T) {
	change := Options{MaxBytes: 1 << 20}.AsChange()
	if n := testing.AllocsPerRun(10, func() { change.ApplyTo(Options{}) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
