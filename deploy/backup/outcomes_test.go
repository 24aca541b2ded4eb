package backup_test

import (
	"strings"
	"testing"

	"dms/deploy/engine/enginetest"
)

// wantOutcomes waits until the outcomes of a queue's group contain the JSON text.
func (s *shop) wantOutcomes(name, want string) {
	s.T.Helper()
	enginetest.Wait(s.T, func() string {
		if got := get(s.Caller, s.queues()[name]+"/groups?include_outcomes=true"); !strings.Contains(got, want) {
			return "the groups are " + got + ", want " + want
		}
		return ""
	})
}

func restoredOutcomes(t *testing.T, s *shop) {
	const (
		rest     = `"filtered":0,"discarded":0,"skipped":0,"expired":0,"unknown":0,"complete":true`
		orders   = `"outcomes":{"messages":5,"backlog":2,"acknowledged":1,"dead_lettered":2,` + rest
		redriven = `"redriven":{"messages":1,"backlog":0,"acknowledged":1,"dead_lettered":0,` + rest
	)
	s.create().fill()
	_, group := s.find("emptied")
	s.expect(group, "messages", "success", "redriven")
	dir, p := s.backUp()
	whole, single := newShop(t, s.cluster), newShop(t, s.cluster).create()
	must(t, whole.client.Restore(t.Context(), dir, p, whole.id))
	for _, name := range []string{"orders", "emptied"} {
		must(t, single.restoreQueue(single.client, dir, p, name, ""))
	}
	for _, one := range []*shop{s, whole, single} {
		one.wantOutcomes("orders", orders)
		one.wantOutcomes("emptied", redriven)
	}
}
