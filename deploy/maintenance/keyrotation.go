package maintenance

import (
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"dms/deploy/config"
	"dms/deploy/keyring"
	"dms/deploy/node/task"
	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/auth/token"
	"dms/tenancy/registry"
	"dms/tenancy/storage/noderpc"
)

const sealingEvery = time.Minute

var sealingTopic = noderpc.Topic[struct{}, sealingReport]{Name: "sealing"}

// KeyRotation compares the keys of all nodes, and knows whether older sealing keys are still needed.
type KeyRotation struct {
	Keys     *keyring.Set
	Nodes    *noderpc.Endpoint
	Projects *registry.Registry
	Tasks    *task.Group

	activeKey string        // sealingReport.Key of this node
	needed    time.Duration // how long an older key is needed after its last use for sealing
	agreed    time.Time     // since when all nodes are known to seal with the same key; zero if they do not
	free      atomic.Bool
	differ    atomic.Pointer[[]string] // see Conflicts
}

// Start reports this node's keys. While there are older ones, it calls reseal to seal stored secrets with the newest.
func (s *KeyRotation) Start(c config.Config, reseal func(context.Context) error) (stop func(), err error) {
	_, older := s.Keys.SealingIDs()
	own := newSealingReport(s.Nodes.Name, s.Keys)
	s.activeKey = own.Key
	stop, err = sealingTopic.Serve(s.Nodes, func(struct{}) (sealingReport, error) { return own, nil })
	if err == nil && s.Nodes.Count() > 1 {
		s.compareKeys(own)
	}
	if err != nil || len(older) == 0 {
		return stop, err
	}
	log, sealed := s.Nodes.Log, false
	s.Tasks.Check(sealingEvery, log, "failed to re-seal stored secrets with the newest key", func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, sealingEvery)
		defer cancel()
		agreed, err := s.CheckAgreement(ctx)
		if !agreed {
			return err
		}
		err = reseal(ctx)
		s.needed = max(sealedFor(c), confirmationsSealedFor(s.Projects.All()))
		if err == nil && !sealed {
			sealed = true
			log.Info("key rotation: all nodes and stored secrets use the newest sealing key", "older", fmt.Sprint(older))
		}
		if s.freed(err == nil, time.Now()) {
			log.Warn("older sealing keys are no longer needed; remove them from sealing.keys, but keep a copy for earlier backups", "keys", fmt.Sprint(older))
		}
		return err
	})
	return stop, nil
}

// sealedFor returns the longest lifetime of a sealed value that clients hold: a token, a receipt handle or a console session. It
// adds an hour for clock skew and sign-in.
func sealedFor(c config.Config) time.Duration {
	return max(token.MaxTTL, domain.MaxHold, c.Console.SessionTTL) + time.Hour
}

// CheckAgreement reports whether every member seals with this node's active key. It is not safe for concurrent use.
func (s *KeyRotation) CheckAgreement(ctx context.Context) (bool, error) {
	r, err := sealingTopic.CallCurrent(ctx, s.Nodes, struct{}{})
	return err == nil && s.agree(r.All, s.activeKey, len(r.Missing), time.Now()), err
}

// agree reports whether all members seal with the newest key. Another key restarts the waiting period; a missing report does not.
func (s *KeyRotation) agree(all []sealingReport, newest string, missing int, now time.Time) bool {
	for _, a := range all {
		if a.Key != newest {
			s.agreed = time.Time{}
			s.free.Store(false)
			return false
		}
	}
	if missing > 0 {
		return false
	}
	if s.agreed.IsZero() {
		s.agreed = now
	}
	return true
}

// freed reports whether the older keys have just become unnecessary: stored secrets are resealed, and clients' values have expired.
func (s *KeyRotation) freed(stored bool, now time.Time) bool {
	free := stored && now.Sub(s.agreed) >= s.needed
	return !s.free.Swap(free) && free
}

// OlderKeys returns the older sealing keys, and whether each may still be needed.
func (s *KeyRotation) OlderKeys() map[string]bool {
	_, older := s.Keys.SealingIDs()
	all := make(map[string]bool, len(older))
	for _, id := range older {
		all[strconv.Itoa(int(id))] = !s.free.Load()
	}
	return all
}

// confirmationsSealedFor is a confirmation token's lifetime plus an hour of clock skew, or 0 if no project can have issued one.
func confirmationsSealedFor(projects []tenancy.Project) time.Duration {
	if slices.ContainsFunc(projects, func(p tenancy.Project) bool { return p.PubSub }) {
		return domain.ConfirmationTTL + time.Hour
	}
	return 0
}

// compareKeysEvery is how often a node compares its keys with those of the others.
const compareKeysEvery = 20 * time.Second

type sealingReport struct {
	Node string `json:"node"`
	// Key identifies the active sealing key. Two keys can have one ID, if they were created in two copies of the directory.
	Key string `json:"key"`
	// Opens identifies all sealing keys in the same way.
	Opens        []string          `json:"opens,omitempty"`
	Fingerprints map[string]string `json:"fingerprints,omitempty"`
}

func newSealingReport(node string, set *keyring.Set) sealingReport {
	r := sealingReport{Node: node, Fingerprints: set.Fingerprints()}
	for _, k := range set.Sealing("comparison of nodes") {
		r.Opens = append(r.Opens, hex.EncodeToString(k.Secret[:8]))
	}
	r.Key = r.Opens[0]
	return r
}

// conflicts reports whether a node cannot open what the other seals, or one ID names two keys. A correct rotation causes neither.
func (r sealingReport) conflicts(other sealingReport) bool {
	for name, fingerprint := range other.Fingerprints {
		if own, ok := r.Fingerprints[name]; ok && own != fingerprint {
			return true
		}
	}
	return !slices.Contains(r.Opens, other.Key) || !slices.Contains(other.Opens, r.Key)
}

// compareKeys periodically finds the nodes whose keys conflict with this node's, and logs each change.
func (s *KeyRotation) compareKeys(own sealingReport) {
	s.Tasks.Every(compareKeysEvery, func(ctx context.Context) {
		all, err := sealingTopic.Call(ctx, s.Nodes, struct{}{})
		if err != nil {
			return // an outage is reported elsewhere
		}
		var differ []string
		for _, other := range all.All {
			if own.conflicts(other) {
				differ = append(differ, other.Node)
			}
		}
		slices.Sort(differ)
		before := s.Conflicts()
		s.differ.Store(&differ)
		switch {
		case slices.Equal(before, differ):
		case len(differ) == 0:
			s.Nodes.Log.Info("all responding nodes have compatible keys")
		default:
			s.Nodes.Log.Error("other nodes have different keys; tokens and receipt handles may be rejected; see DMSKeysDiffer in the runbook", "nodes", differ)
		}
	})
}

// Conflicts returns the nodes whose keys conflicted with this node's at the last comparison.
func (s *KeyRotation) Conflicts() []string {
	if nodes := s.differ.Load(); nodes != nil {
		return *nodes
	}
	return nil
}
