package natspriv

import (
	"errors"
	"fmt"
	"reflect"
	"sync"

	"github.com/nats-io/nats-server/v2/server"
)

// Stream is the in-memory state of a local replica. Source: nats-server v2.15.4, server/stream.go, stream and lookupStream.
type Stream struct {
	lock  *sync.RWMutex // guards the values that the other fields point to
	store *server.StreamStore
	node  *server.RaftNode
	last  *uint64 // the stream's last sequence number
}

// OpenStream locates a replica. It reads Account.js and jsAccount.streams, each under its owner's mu.
func OpenStream(srv *server.Server, account, name string) (s Stream, err error) {
	a, err := srv.LookupAccount(account)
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

// Node returns the replica's Raft node, or nil. It reads stream.node under stream.mu.
func (s Stream) Node() server.RaftNode {
	s.lock.RLock()
	defer s.lock.RUnlock()
	return *s.node
}

// Next returns the first stored sequence after the given one, or server.ErrStoreEOF. It reads stream.store under stream.mu.
func (s Stream) Next(after uint64) (uint64, error) {
	s.lock.RLock()
	defer s.lock.RUnlock()
	if *s.store == nil {
		return 0, server.ErrStoreClosed
	}
	_, next, err := (*s.store).LoadNextMsg(">", true, after+1, &server.StoreMsg{})
	return next, err
}

// Skip marks the sequences after last, up to and including to, as deleted. It reports false if the
// replica has a leader or does not end at last. This is the only accessor that changes stored data.
//
// Calls SkipMsgs on stream.store and writes stream.lseq, under stream.mu.
func (s Stream) Skip(last, to uint64) (bool, error) {
	s.lock.Lock()
	defer s.lock.Unlock()
	if *s.store == nil || *s.node == nil || !(*s.node).Leaderless() || to <= last {
		return false, nil
	}
	switch err := (*s.store).SkipMsgs(last+1, to-last); {
	case errors.Is(err, server.ErrSequenceMismatch):
		return false, nil
	case err != nil:
		return false, err
	}
	*s.last = to
	return true, nil
}
