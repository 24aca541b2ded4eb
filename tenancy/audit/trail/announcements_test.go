package trail

import (
	"strconv"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

func TestTheLastAnnouncedRecordsAreKnownByTheirSequences(t *testing.T) {
	const last, lost = 3 * announcementsKept, 3*announcementsKept - 2
	var a announcements
	for sequence := 1; sequence <= last; sequence++ {
		if text := strconv.Itoa(sequence); sequence != lost {
			a.hear(&nats.Msg{Header: nats.Header{jetstream.SequenceHeader: {text}}, Data: []byte(text)})
		}
	}
	for sequence := last - announcementsKept + 1; sequence <= last+1; sequence++ {
		m, ok := a.recordAt(uint64(sequence))
		data := m.Payload
		if want := sequence != lost && sequence <= last; ok != want || ok && string(data) != strconv.Itoa(sequence) {
			t.Errorf("record %d is %q, %t; want it known: %t", sequence, data, ok, want)
		}
	}
	a.forget()
	if m, ok := a.recordAt(last); ok {
		t.Errorf("%q is known of what may be another stream", m.Payload)
	}
}
