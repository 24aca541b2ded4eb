package schema

import "testing"

// The expected value is the one that Python's uuid.uuid5(uuid.NAMESPACE_OID, "q 7") returns, as do all releases.
func TestSequenceIDIsTheVersion5UUIDOfQueueAndSequence(t *testing.T) {
	id := SequenceID("q", 7)
	if want := "207fa130-4fe9-5f07-9b34-5eb45ccaf72b"; string(id) != want || !IsSequenceID(id) {
		t.Errorf("the ID is %s, want %s", id, want)
	}
	if _, ok := TimeOfID(id); ok {
		t.Errorf("%s has a time", id)
	}
}
