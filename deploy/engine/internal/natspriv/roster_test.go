package natspriv

import (
	"errors"
	"reflect"
	"sync"
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
)

// nodeInfo has the fields of the server's type that Roster uses.
type nodeInfo struct {
	name, id string
	tags     jwt.TagList
	cfg      *server.JetStreamConfig
	stats    *server.JetStreamStats
	offline  bool
}

func TestMarkOfflineNeverReplacesANewerEntry(t *testing.T) {
	cfg := &server.JetStreamConfig{MaxStore: 100}
	offline := nodeInfo{name: "b", tags: jwt.TagList{"zone:b"}, cfg: cfg, stats: &server.JetStreamStats{}, offline: true}
	connected, reconnected := nodeInfo{name: "b", id: "1"}, nodeInfo{name: "b", id: "2"}
	reported := nodeInfo{name: "b", id: "1", cfg: cfg, stats: &server.JetStreamStats{Store: 5}}
	for name, c := range map[string]struct{ before, meanwhile, want any }{
		"never connected":                 {nil, nil, offline},
		"stopped before its first report": {connected, nil, offline},
		"connects meanwhile":              {nil, connected, connected},
		"reconnects meanwhile":            {connected, reconnected, reconnected},
		"reports meanwhile":               {connected, reported, reported},
	} {
		r := Roster{new(sync.Map)}
		r.all.Store("a", nodeInfo{name: "a", id: "0", cfg: cfg, stats: &server.JetStreamStats{Store: 99}})
		if c.before != nil {
			r.all.Store("b", c.before)
		}
		own, ownErr := r.Get("a")
		seen, seenErr := r.Get("b")
		if c.meanwhile != nil {
			r.all.Store("b", c.meanwhile)
		}
		if err := errors.Join(ownErr, seenErr, r.MarkOffline(seen, own, "b", offline.tags)); err != nil {
			t.Fatal(err)
		}
		if got, _ := r.all.Load("b"); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
