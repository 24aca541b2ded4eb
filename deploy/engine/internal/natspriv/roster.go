package natspriv

import (
	"errors"
	"fmt"
	"reflect"
	"sync"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
)

// Roster is Server.nodeToInfo, the known cluster members by Raft ID. Source: nats-server v2.15.4, server/server.go, nodeInfo.
type Roster struct{ all *sync.Map }

func RosterOf(s *server.Server) (Roster, error) {
	all, err := fieldOf[sync.Map](reflect.ValueOf(s).Elem(), "nodeToInfo")
	return Roster{all}, err
}

// RosterEntry is a member's entry at the time of Get.
type RosterEntry struct {
	Reported bool // the member's capacity is known, so replicas can be placed on it

	id   string
	info any // a nodeInfo, or nil
}

// Get returns the entry of the server with the given Raft ID. It reads nodeInfo.cfg and stats.
func (r Roster) Get(id string) (RosterEntry, error) {
	e := RosterEntry{id: id}
	if e.info, _ = r.all.Load(id); e.info == nil {
		return e, nil
	}
	info := addressable(e.info)
	if info.Kind() != reflect.Struct {
		return e, fmt.Errorf("%T is not a struct", e.info)
	}
	config, noConfig := fieldOf[*server.JetStreamConfig](info, "cfg")
	stats, noStats := fieldOf[*server.JetStreamStats](info, "stats")
	if err := errors.Join(noConfig, noStats); err != nil {
		return e, err
	}
	e.Reported = *config != nil && *stats != nil
	return e, nil
}

// MarkOffline replaces seen with the entry of a stopped member, unless the server has changed the entry
// since. The version and limits come from own, which must be Reported. Usage is unknown and stays zero,
// so only running members decide whether a stream fits.
//
// Writes Server.nodeToInfo, and nodeInfo.name, id, tags, offline and stats of the new entry.
func (r Roster) MarkOffline(seen, own RosterEntry, member string, memberTags jwt.TagList) error {
	info := addressable(own.info)
	name, noName := fieldOf[string](info, "name")
	id, noID := fieldOf[string](info, "id")
	tags, noTags := fieldOf[jwt.TagList](info, "tags")
	offline, noOffline := fieldOf[bool](info, "offline")
	stats, noStats := fieldOf[*server.JetStreamStats](info, "stats")
	if err := errors.Join(noName, noID, noTags, noOffline, noStats); err != nil {
		return err
	}
	*name, *id, *tags, *offline = member, "", memberTags, true
	*stats = &server.JetStreamStats{API: server.JetStreamAPIStats{Level: (*stats).API.Level}}

	// A nodeInfo holds a slice, so CompareAndSwap would panic. Taking the entry out and storing only
	// into an empty slot lets every write of the server win.
	next := info.Interface()
	if seen.info != nil {
		if current, ok := r.all.LoadAndDelete(seen.id); ok && !reflect.DeepEqual(current, seen.info) {
			next = current
		}
	}
	r.all.LoadOrStore(seen.id, next)
	return nil
}

// addressable returns a copy of v whose fields can be addressed.
func addressable(v any) reflect.Value {
	c := reflect.New(reflect.TypeOf(v)).Elem()
	c.Set(reflect.ValueOf(v))
	return c
}
