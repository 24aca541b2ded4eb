package engine

import (
	"errors"
	"fmt"
	"reflect"
	"sync"

	"github.com/nats-io/nats-server/v2/server"
)

// runningStream is the member's replica of a stream, as the server has it in memory.
// Source: nats-server v2.15.3, server/stream.go, stream and lookupStream.
type runningStream struct {
	lock  *sync.RWMutex // guards the others
	store *server.StreamStore
	node  *server.RaftNode
	last  *uint64 // sequence
}

func (m *Member) runningStream(account, name string) (s runningStream, err error) {
	a, err := m.server.LookupAccount(account)
	if err != nil {
		return s, err
	}
	storage, err := follow(reflect.ValueOf(a).Elem(), "js", "")
	if err != nil {
		return s, err
	}
	v, err := follow(storage, "streams", name)
	if err != nil {
		return s, err
	}
	var errs [4]error
	s.lock, errs[0] = fieldOf[sync.RWMutex](v, "mu")
	s.store, errs[1] = fieldOf[server.StreamStore](v, "store")
	s.node, errs[2] = fieldOf[server.RaftNode](v, "node")
	s.last, errs[3] = fieldOf[uint64](v, "lseq")
	return s, errors.Join(errs[:]...)
}

// follow returns the struct that a field points to, or the element with the key if it is a map. It reads under the owner's lock.
func follow(owner reflect.Value, field, key string) (reflect.Value, error) {
	lock, err := fieldOf[sync.RWMutex](owner, "mu")
	if err != nil {
		return reflect.Value{}, err
	}
	lock.RLock()
	defer lock.RUnlock()
	v := fieldNamed(owner, field)
	if v.Kind() == reflect.Map && v.Type().Key() == reflect.TypeFor[string]() {
		v = v.MapIndex(reflect.ValueOf(key))
	}
	if v.Kind() != reflect.Pointer || v.Elem().Kind() != reflect.Struct {
		return reflect.Value{}, fmt.Errorf("%v has no %s %q", owner.Type(), field, key)
	}
	return v.Elem(), nil
}
