package session

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"dms/tenancy"
	"dms/tenancy/storage/jsclient"
	"dms/tenancy/storage/kv"
)

// Limits of live sessions, for the whole cluster. An owner is an access key or a user. A sign-in beyond a limit ends other sessions
// instead of failing, so that abandoned sessions cause no lockout.
const (
	maxOwnerSessions   = 32
	maxOwnerKiB        = 256
	maxProjectSessions = 256 // their index must fit into one record
	maxProjectKiB      = 1024
)

// index lists the sessions that count against one project. It is one record, changed by compare-and-set.
type index []indexEntry

type indexEntry struct {
	Key   string `json:"k"` // of the session's record
	Owner string `json:"o"` // a hash
	KiB   int    `json:"s"`
	Ends  int64  `json:"e"` // Unix time; use of the session may have extended it since

	current bool // Ends was read during this change
}

func kibOf(bytes int) int { return (bytes + 1023) / 1024 }

// usage totals the entries of each owner, and of all.
func (x index) usage() (owners map[string]usage, all usage) {
	owners = make(map[string]usage)
	for _, e := range x {
		u := owners[e.Owner]
		owners[e.Owner], all = usage{u.sessions + 1, u.kib + e.KiB}, usage{all.sessions + 1, all.kib + e.KiB}
	}
	return owners, all
}

type usage struct{ sessions, kib int }

// victim returns the position of the session that must end first to make room for the last entry, or -1 if the limits are met.
func (x index) victim(now time.Time) int {
	owners, all := x.usage()
	added := x[len(x)-1]
	var rank func(indexEntry) int // the highest goes first; 0 is never chosen
	switch own := owners[added.Owner]; {
	case own.sessions > maxOwnerSessions || own.kib > maxOwnerKiB:
		rank = func(e indexEntry) int {
			if e.Owner != added.Owner {
				return 0
			}
			return 1
		}
	case all.sessions > maxProjectSessions || all.kib > maxProjectKiB:
		rank = func(e indexEntry) int {
			if !e.current && e.Ends <= now.Unix() {
				return all.kib // probably expired
			}
			return owners[e.Owner].kib
		}
	default:
		return -1
	}
	best := -1
	for i, e := range x[:len(x)-1] {
		if r := rank(e); r > 0 && (best < 0 || r > rank(x[best]) || r == rank(x[best]) && e.Ends < x[best].Ends) {
			best = i
		}
	}
	return best
}

// charge adds a stored session to its project's index, or updates its size. It ends the sessions that exceed the limits.
func (s *Store) charge(ctx context.Context, key string, one tenancy.Session, bytes int) error {
	owner := sha256.Sum256([]byte(one.Owner))
	added := indexEntry{Key: key, Owner: base64.RawURLEncoding.EncodeToString(owner[:12]), KiB: kibOf(bytes), Ends: s.ends(one).Unix()}
	return s.changeIndex(ctx, one.Project, func(x index) (index, error) {
		now := s.now()
		x = slices.DeleteFunc(x, func(e indexEntry) bool { return e.Key == key || e.Ends < now.Add(-s.ttl).Unix() })
		x = append(x, added)
		for i := x.victim(now); i >= 0; i = x.victim(now) {
			var err error
			if x[i].current {
				err = s.remove(ctx, x[i].Key)
			} else if other, _, readErr := s.read(ctx, x[i].Key); readErr == nil {
				x[i].Ends, x[i].current = s.ends(other.Session).Unix(), true
				continue
			} else if !errors.Is(readErr, tenancy.ErrNoSession) {
				err = readErr
			}
			if err != nil {
				return nil, err
			}
			x = slices.Delete(x, i, i+1)
		}
		return x, nil
	})
}

func (s *Store) release(ctx context.Context, key string, project tenancy.ProjectID) error {
	return s.changeIndex(ctx, project, func(x index) (index, error) {
		return slices.DeleteFunc(x, func(e indexEntry) bool { return e.Key == key }), nil
	})
}

// changeIndex replaces a project's index by the result of f, which may be called several times.
func (s *Store) changeIndex(ctx context.Context, project tenancy.ProjectID, f func(index) (index, error)) error {
	if project == "" {
		return nil
	}
	key := "p." + string(project)
	for {
		stored, err := s.bucket.Get(ctx, key)
		if err != nil {
			return err
		}
		var x index
		if json.Unmarshal(stored.Value, &x) != nil {
			x = nil // missing or corrupt; the sessions that it listed still expire
		}
		if x, err = f(x); err != nil {
			return err
		}
		_, err = s.bucket.Write(ctx, key, jsclient.JSON(x), stored.Revision, s.ttl.Truncate(time.Second)+markTTL)
		if !errors.Is(err, kv.ErrConflict) || ctx.Err() != nil {
			return err
		}
	}
}
