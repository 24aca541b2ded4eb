package sqsqueue

import (
	"testing"
	"time"

	"dms/mapping/domain"
)

func TestEveryOptionIsAnAttribute(t *testing.T) {
	for _, option := range domain.AllOptions {
		name, given := option.SQSName, Attributes{option.SQSName: option.Example}
		want, _ := option.Parse(option.Example)
		created, err := New("orders", given)
		if err != nil || created.Options != want || created.SQS[name] != "" {
			t.Fatalf("%s: created %+v, %v", name, created, err)
		}
		q := domain.Queue{NewQueue: created, Retention: created.KeepFor}
		if read, err := Settings(q).All(nil).Select([]string{name}); err != nil || read[name] != option.Example {
			t.Errorf("%s: read %v, %v", name, read, err)
		}
		byDefault := Attributes{name: option.Text(domain.Options{})}
		if Settings(q).Differs(given) != nil || Settings(q).Differs(byDefault) == nil || (Attributes{}).Differs(byDefault) != nil {
			t.Errorf("%s is not compared by its value", name)
		}
		change, err := Change(q, byDefault, time.Now())
		if err != nil || change.ApplyTo(want) != (domain.Options{}) || change.Attributes[name] != "" {
			t.Errorf("%s: the reset is %+v, %v", name, change, err)
		}
		if change, err := Change(q, Attributes{DelaySeconds: "1"}, time.Now()); err != nil || option.IsGiven(change.OptionsChange) {
			t.Errorf("%s is set by a change of another attribute: %v", name, err)
		}
	}
}
