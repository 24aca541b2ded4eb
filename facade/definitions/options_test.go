package definitions

import (
	"context"
	"encoding/json"
	"reflect"
	"testing"

	"dms/facade/service"
	"dms/mapping/domain"
	"dms/tenancy"
)

// oneQueue is the store of a project with at most one queue, which is empty and has no groups.
type oneQueue struct {
	noObjects
	queue domain.Queue
}

func (s *oneQueue) Configurations(context.Context, tenancy.ProjectID) ([]domain.Configuration, error) {
	if s.queue.Name == "" {
		return nil, nil
	}
	return []domain.Configuration{{Queue: s.queue}}, nil
}

func (s *oneQueue) CreateQueue(_ context.Context, _ tenancy.ProjectID, q domain.NewQueue) (domain.Queue, error) {
	s.queue = domain.Queue{NewQueue: q, Ref: domain.QueueRef{Queue: domain.NewQueueID()}, Retention: q.KeepFor}
	return s.queue, nil
}

func (s *oneQueue) UpdateQueue(_ context.Context, _ domain.QueueRef, c domain.QueueChange) (domain.Queue, error) {
	for _, name := range changeableFields() {
		given := reflect.ValueOf(c).FieldByName(name)
		if given.IsNil() {
			continue
		}
		field := reflect.ValueOf(&s.queue).Elem().FieldByName(name)
		if field.Kind() != reflect.Pointer {
			given = given.Elem()
		}
		field.Set(given)
	}
	return s.queue, nil
}

func (*oneQueue) CountLoss(context.Context, domain.GroupRef, tenancy.ProjectID) (int64, error) {
	return 0, nil
}

// value returns a field of the queue. A nil pointer counts as the zero value.
func (s *oneQueue) value(name string) any {
	field := reflect.ValueOf(s.queue).FieldByName(name)
	if field.Kind() == reflect.Pointer && field.IsNil() {
		return reflect.Zero(field.Type().Elem()).Interface()
	}
	return reflect.Indirect(field).Interface()
}

func changeableFields() (names []string) {
	for _, f := range reflect.VisibleFields(reflect.TypeFor[domain.QueueChange]()) {
		if !f.Anonymous {
			names = append(names, f.Name)
		}
	}
	return names
}

func (s *oneQueue) project() Project {
	p := emptyProject()
	p.Broker, p.Service = s, &service.Service{Deps: p.Deps}
	return p
}

// applyAndPrune applies a file as "dms apply --prune" does.
func (s *oneQueue) applyAndPrune(t *testing.T, file string) Result {
	t.Helper()
	planned, err := s.project().Apply(t.Context(), []byte(file), Options{DryRun: true, Prune: "any"})
	if err != nil {
		t.Fatal(err)
	}
	result, err := s.project().Apply(t.Context(), []byte(file), Options{Prune: planned.Prune})
	if err != nil {
		t.Fatal(err)
	}
	return result
}

// attributeExamples returns, by the name of a field of domain.QueueChange, a definition that sets it to another value than its default.
func attributeExamples() map[string]string {
	examples := map[string]string{
		"Description": "description: text", "MaxConsumeCount": "max_consume_count: 3", "Retention": "retention_hours: 100", "Keep": "keep: until_consumed",
	}
	for _, option := range domain.AllOptions {
		example, _ := option.Parse(option.Example)
		for field, value := range reflect.ValueOf(example).Fields() {
			if !value.IsZero() {
				examples[field.Name] = option.Name + ": " + option.Example
			}
		}
	}
	return examples
}

func TestEveryQueueAttributeIsAppliedExportedAndPruned(t *testing.T) {
	t.Parallel()
	for _, name := range changeableFields() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			example, found := attributeExamples()[name]
			if !found {
				t.Fatal("describe the attribute in domain.AllOptions, or give it rules of its own and an example in this test")
			}
			without, with := "owner: shop\nqueues: [{name: orders}]", "owner: shop\nqueues: [{name: orders, "+example+"}]"
			var created, updated, imported oneQueue
			created.applyAndPrune(t, with)
			updated.applyAndPrune(t, without)
			want, byDefault := created.value(name), updated.value(name)
			if want == byDefault {
				t.Fatalf("a creation ignores %q", example)
			}
			if created.applyAndPrune(t, with).Writes {
				t.Error("applying the same file again changes the queue")
			}
			updated.applyAndPrune(t, with)
			if got := updated.value(name); got != want {
				t.Errorf("after an update it is %v, want %v", got, want)
			}
			exported, err := created.project().Export(t.Context(), true)
			if err != nil {
				t.Fatal(err)
			}
			exported.Owner = "shop"
			text, _ := json.Marshal(exported)
			imported.applyAndPrune(t, string(text))
			if got := imported.value(name); got != want {
				t.Errorf("the export %s gives %v, want %v", text, got, want)
			}
			created.applyAndPrune(t, without)
			if got := created.value(name); got != byDefault {
				t.Errorf("after pruning it is %v, want %v", got, byDefault)
			}
		})
	}
}
