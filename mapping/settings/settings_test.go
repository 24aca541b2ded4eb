package settings

import (
	"encoding/json"
	"reflect"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
)

var ref = domain.QueueRef{Project: "0123456789abcdef0123456789abcdef", Queue: domain.NewQueueID()}

// stored returns the queue as a node reads it after a creation and a change.
func stored(t *testing.T, created domain.NewQueue, change domain.QueueChange) domain.Queue {
	t.Helper()
	q, err := schema.ParseQueueConfig(ref, schema.QueueConfig(ref.Queue, created, time.UnixMilli(1)))
	if err != nil {
		t.Fatal(err)
	}
	var written, read schema.Record
	written.Attributes.Change(change)
	text, err := json.Marshal(written)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &read); err != nil {
		t.Fatal(err)
	}
	read.Attributes.Apply(&q)
	return q
}

func TestEveryChangeOfAQueueIsStoredAndAudited(t *testing.T) {
	plain := domain.NewQueue{Name: "orders", Mode: domain.Normal}
	before := Of(stored(t, plain, domain.QueueChange{}), new(schema.Record))
	for _, f := range reflect.VisibleFields(reflect.TypeFor[domain.QueueChange]()) {
		if f.Anonymous {
			continue
		}
		value := reflect.New(f.Type.Elem())
		switch v := value.Elem(); {
		case v.CanInt():
			v.SetInt(int64(time.Hour)) // valid as a retention; storage does not validate the others
		case v.Kind() == reflect.Bool:
			v.SetBool(true)
		default:
			v.SetString("other")
		}
		var change domain.QueueChange
		reflect.ValueOf(&change).Elem().FieldByIndex(f.Index).Set(value)
		q := stored(t, plain, change)
		got := reflect.Indirect(reflect.ValueOf(q).FieldByName(f.Name))
		if !got.Equal(value.Elem()) {
			t.Errorf("%s is stored as %v, want %v", f.Name, got, value.Elem())
		}
		if Of(q, new(schema.Record)).Equal(before) {
			t.Errorf("a change of %s is not audited", f.Name)
		}
	}
}

func TestEveryOptionIsStoredAtCreation(t *testing.T) {
	for _, option := range domain.AllOptions {
		example, _ := option.Parse(option.Example)
		q := stored(t, domain.NewQueue{Name: "orders", Mode: domain.Normal, Options: example}, domain.QueueChange{})
		if q.Options != example {
			t.Errorf("%s: read %+v, want %+v", option.Name, q.Options, example)
		}
		if got := queueFields(q)[option.Name].Shown; got != option.Example {
			t.Errorf("%s is audited as %q, want %q", option.Name, got, option.Example)
		}
	}
}
