package audit

import (
	"fmt"
	"strings"
	"testing"
)

func TestNotesFitIntoARecord(t *testing.T) {
	for _, tt := range []struct{ fields, least int }{{200, 200}, {3000, 300}} {
		notes, before, after := NotesOf(WithNotes(t.Context())), Fields{}, Fields{}
		var o Object
		for i := range tt.fields {
			after[fmt.Sprint("tags.", i)] = Value{Shown: strings.Repeat("<", 1000)}
		}
		for i := range 100 {
			o.Queues = append(o.Queues, fmt.Sprint(i))
			notes.Name(fmt.Sprint(i), strings.Repeat("<", 1000))
		}
		notes.Compare(Subject{}, before, after)
		o = notes.Complete(o)
		if sizeOf(o) > 48<<10 || len(o.Changes) < tt.least || len(o.Changes)+o.MoreChanges != tt.fields {
			t.Errorf("%d fields: %d bytes with %d changes and %d more", tt.fields, sizeOf(o), len(o.Changes), o.MoreChanges)
		}
	}
}
