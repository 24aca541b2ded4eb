package peer

import (
	"errors"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"dms/mapping/store"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/storage/jsclient"

	"github.com/nats-io/nats.go"
)

func TestErrorsCrossNodes(t *testing.T) {
	for name, c := range map[string]struct {
		err          error
		status, body string
		want         error
	}{
		"stopping":          {ErrStopping, "elsewhere", "", ErrElsewhere},
		"stopping, wrapped": {errcode.Wrap(errcode.Unavailable, ErrStopping), "elsewhere", "", ErrElsewhere},
		"stopping, in read": {store.ToError(ErrStopping), "elsewhere", "", ErrElsewhere},
		"domain error":      {errcode.Errorf(errcode.QueueNotFound, "gone"), string(errcode.QueueNotFound), "gone", &errcode.Error{Code: errcode.QueueNotFound, Message: "gone"}},
		"not applied":       {ErrNotApplied, "elsewhere", "nothing was done", ErrNotApplied},
		"starting":          {ErrStarting, "elsewhere", "nothing was done", ErrStarting},
		"moved":             {ErrMoved, "moved", "", ErrMoved},
		"waiting":           {ErrStillWaiting, "waits", "", ErrStillWaiting},
		"any other error":   {errors.New("x"), "elsewhere", "", ErrElsewhere},
	} {
		m := rejectionOf(c.err)
		if status := m.Header.Get("Refused"); status != c.status || string(m.Data) != c.body {
			t.Errorf("%s: sent %q %q, want %q %q", name, status, m.Data, c.status, c.body)
		}
		if got := errorOf(m); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: received %#v, want %#v", name, got, c.want)
		}
	}
}

func TestLoadKeepsItsReleasedFormat(t *testing.T) {
	if got := loadSubject + " " + string(jsclient.JSON(Load{"n", 3})); got != `node.homes {"node":"n","homes":3}` {
		t.Error(got)
	}
}

func TestServerAppliesRetriedRequestOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var handled []Incoming
		var sent []string
		account := tenancy.NewMemoryLedger(1 << 30).Account("p")
		s := NewServer(
			func(in Incoming) { handled = append(handled, in) },
			func(m *nats.Msg) error { sent = append(sent, m.Subject+":"+string(m.Data)); return nil },
			func(tenancy.ProjectID) *tenancy.MemoryAccount { return account })
		receive := func(id, reply string) {
			m := Request{Method: "settle", ID: id}.message("n")
			m.Reply = reply
			s.Receive(m)
		}
		expect := func(step string, calls int, responses ...string) {
			t.Helper()
			if len(handled) != calls || !slices.Equal(sent, responses) {
				t.Fatalf("%s: %d calls and responses %q, want %d and %q", step, len(handled), sent, calls, responses)
			}
			sent = nil
		}
		receive("a", "1")
		receive("a", "2")
		handled[0].Respond([]byte("done"))
		expect("retry before the response", 1, "2:done")
		receive("a", "3")
		expect("retry after the response", 1, "3:done")
		receive("b", "4")
		handled[1].Reject(ErrMoved)
		receive("b", "5")
		expect("retry after a rejection", 3, "4:")
		receive("", "6")
		receive("", "7")
		handled[3].Respond(nil)
		expect("requests without an ID", 5, "6:")
		if held := account.Held(tenancy.MemoryCaches); held != 3*exchangeCost {
			t.Errorf("the project pays for %d bytes", held)
		}
		time.Sleep(retryWindow + 1)
		if s.Expire(); account.Held(tenancy.MemoryCaches) != 0 || len(s.byID) != 0 {
			t.Error("responses stay cached after the retry window")
		}
	})
}
