package deploy

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"sync/atomic"
	"time"

	"dms/deploy/internal/noderpc"
	"dms/mapping/dms"
	"dms/tenancy/token"
)

const (
	sealingTopic = "sealing"
	sealingEvery = time.Minute
)

// sealedFor is for how long something may be valid that is sealed once and not stored: a token, a
// handler or a session of the console. An hour is added for clocks that differ and for signing in.
func sealedFor(c Config) time.Duration {
	return max(token.MaxLife, dms.MaxHold, c.Console.SessionLife) + time.Hour
}

// keyRotation knows whether older sealing keys are still needed.
type keyRotation struct {
	needed time.Duration // how long an older key is needed once nobody seals with it
	agreed time.Time     // since when all nodes are known to seal with the same key; zero if they do not
	free   atomic.Bool
	differ atomic.Pointer[[]string] // see keysDiffer
}

// followKeyRotation tells other nodes which key this one seals with. While there are older keys, it
// seals stored secrets again with the newest one.
func (n *Node) followKeyRotation(context.Context) (stop, error) {
	_, older := n.keys.SealingIDs()
	own, err := newSealingReport(n.config.Node, n.keys)
	if err != nil {
		return nil, err
	}
	end, err := answerNodes(n, sealingTopic, func(context.Context, struct{}) (sealingReport, error) {
		return own, nil
	})
	if err == nil && n.apiNodes > 1 {
		n.compareKeys(own)
	}
	if err != nil || len(older) == 0 {
		return end, err
	}
	failing, sealed := false, false
	n.background.every(sealingEvery, func(ctx context.Context) {
		within, cancel := context.WithTimeout(ctx, sealingEvery)
		defer cancel()
		all, err := noderpc.Ask[sealingReport](within, n.control, n.apiNodes, sealingTopic, struct{}{})
		if err == nil && n.rotation.agree(all, own.Key, n.apiNodes, time.Now()) {
			err = errors.Join(n.keystore.Reseal(within), n.alarms.Reseal(within), n.resealTargets(within), n.snsKeys.Rotate(within))
			n.rotation.needed = max(sealedFor(n.config), confirmationsSealedFor(n.tenants.registry.All()))
			if err == nil && !sealed {
				sealed = true
				n.log.Info("key rotation: all nodes and stored secrets use the newest sealing key", "older", fmt.Sprint(older))
			}
			if n.rotation.freed(err == nil, time.Now()) {
				n.log.Warn("older sealing keys are no longer needed; remove them from sealing.keys", "keys", fmt.Sprint(older))
			}
		}
		// Logged once, not at every tick of an outage.
		if err != nil && ctx.Err() == nil && !failing {
			n.log.LogAttrs(ctx, slog.LevelWarn, "failed to re-seal stored secrets with the newest key", slog.Any("err", err))
		}
		failing = err != nil
	})
	return end, nil
}

// agree reports whether all nodes seal with this key. A missing answer changes nothing. If a node
// seals with another key, the time begins again.
func (s *keyRotation) agree(all []sealingReport, newest string, nodes int, now time.Time) bool {
	for _, a := range all {
		if a.Key != newest {
			s.agreed = time.Time{}
			s.free.Store(false)
			return false
		}
	}
	if len(all) < nodes {
		return false
	}
	if s.agreed.IsZero() {
		s.agreed = now
	}
	return true
}

// freed reports whether the older keys have just become free: all that is stored is sealed with the
// newest key, and all that is not stored has ended.
func (s *keyRotation) freed(stored bool, now time.Time) bool {
	free := stored && now.Sub(s.agreed) >= s.needed
	return !s.free.Swap(free) && free
}

// olderKeys returns the older sealing keys, and whether each may still be needed.
func (n *Node) olderKeys() map[string]bool {
	_, older := n.keys.SealingIDs()
	all := make(map[string]bool, len(older))
	for _, id := range older {
		all[strconv.Itoa(int(id))] = !n.rotation.free.Load()
	}
	return all
}
