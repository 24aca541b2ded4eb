package cli

import (
	"slices"
	"strings"
	"testing"
	"time"

	"dms/tenancy/audit"
	"dms/tenancy/base/textfile"
)

func TestDurationsAcceptDays(t *testing.T) {
	for text, want := range map[string]time.Duration{"7d": 7 * textfile.Day, "1d12h": 36 * time.Hour, "1m30s": 90 * time.Second, "0s": 0} {
		if got, err := textfile.ParseDuration(text); err != nil || got != want || durationText(got) != text {
			t.Errorf("%s: %v (%s), %v", text, got, durationText(got), err)
		}
	}
	for _, text := range []string{"", "d", "7", "1.5d", "1d-1h", "1dd", "106752d", "106751d24h", "99999999999999999999d"} {
		if got, err := textfile.ParseDuration(text); err == nil {
			t.Errorf("%q is accepted as %v", text, got)
		}
	}
}

func TestStatusListsTheWorstFirst(t *testing.T) {
	line := func(state string, waiting int64) statusLine {
		return statusLine{Waiting: waiting, groupHealth: &groupHealth{Health: state}}
	}
	want := []statusLine{
		{groupHealth: &groupHealth{State: "healthy", Health: "discarding"}}, line("stuck", 1), line("blocked", 2), line("falling_behind", 3),
		line("dead_letters", 0), {Waiting: 4}, line("healthy", 9), line("healthy", 8),
	}
	got := slices.Clone(want)
	slices.Reverse(got)
	if slices.SortFunc(got, compareStatus); !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestAuditRowsAreReadable(t *testing.T) {
	shop := audit.Actor{Subject: "shop"}
	table := auditTable([]audit.Record{
		{Kind: audit.Change, Actor: shop, Action: "purgeQueue", Status: 200, Object: audit.Object{Queue: "1", Source: "dead_letters", Messages: new(int64(3))}},
		{Kind: audit.Change, Actor: shop, Action: "deleteQueue", Status: 503, Code: "DMS.1", Object: audit.Object{Queue: "1", QueueNames: []string{"orders"}}},
		{Kind: audit.Use, Counts: []audit.Count{{Action: "consume", Actor: shop, Calls: 2}, {Action: "send", Actor: shop, Calls: 5}}},
		{Kind: audit.Rejection, Counts: []audit.Count{{Action: "send", Actor: shop, Code: "DMS.2", Calls: 1}, {Action: "send", Code: "DMS.2", Calls: 1}}},
	}, &auditNames{byID: make(map[string]string)})
	for i, want := range []string{
		"shop|purgeQueue|ok|queue orders, 3 messages, from dead letters", "shop|deleteQueue|503 DMS.1|queue orders",
		"shop|7 calls|ok|5 send, 2 consume", "2 actors|2 calls|rejected|2 send DMS.2",
	} {
		if got := strings.Join(table[i+1][1:], "|"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
