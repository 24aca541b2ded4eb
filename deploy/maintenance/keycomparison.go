package maintenance

import (
	"context"
	"encoding/hex"
	"slices"
	"time"

	"dms/deploy/keyring"
)

// compareKeysEvery is how often a node compares its keys with those of the others.
const compareKeysEvery = 20 * time.Second

// sealingReport describes a node's keys to the other nodes.
type sealingReport struct {
	Node string `json:"node"`
	// Key identifies the active sealing key. Two keys can have one ID, if they were created in two copies of the directory.
	Key string `json:"key"`
	// Opens identifies all sealing keys in the same way. Version 0.4 reports neither it nor Fingerprints.
	Opens        []string          `json:"opens,omitempty"`
	Fingerprints map[string]string `json:"fingerprints,omitempty"`
}

func newSealingReport(node string, set *keyring.Set) (sealingReport, error) {
	derived, err := set.Sealing("comparison of nodes")
	if err != nil {
		return sealingReport{}, err
	}
	r := sealingReport{Node: node, Fingerprints: set.Fingerprints()}
	for _, k := range derived {
		r.Opens = append(r.Opens, hex.EncodeToString(k.Secret[:8]))
	}
	r.Key = r.Opens[0]
	return r, nil
}

// conflicts reports whether one node cannot open what the other seals, or they have different keys under one ID. Neither happens
// at any step of a correct rotation.
func (r sealingReport) conflicts(other sealingReport) bool {
	for name, fingerprint := range other.Fingerprints {
		if own, ok := r.Fingerprints[name]; ok && own != fingerprint {
			return true
		}
	}
	return !slices.Contains(r.Opens, other.Key) || other.Opens != nil && !slices.Contains(other.Opens, r.Key)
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
