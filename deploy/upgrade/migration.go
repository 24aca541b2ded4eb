// Package upgrade migrates the data of earlier releases, and keeps a node from running beside a release that is too old.
package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dms/deploy/membership"
	"dms/deploy/node/task"
	"dms/tenancy/base/tick"
	"dms/tenancy/registry"
	"dms/tenancy/storage/control"
	"dms/tenancy/storage/jsclient"
	"dms/tenancy/storage/kv"
	"dms/tenancy/storage/noderpc"

	"github.com/nats-io/nats.go"
	"golang.org/x/mod/semver"
)

// Format is the data format that this release reads and writes.
const Format = 7

// The record migratedKey exists once nodes of older releases are locked out.
const migratedKey, migratedValue = "groups", `{"by":"homes"}`

// Migration brings a cluster's data to Format while a node starts. Every step can be repeated, and several nodes can run it at
// once, so the next start completes an interrupted migration.
type Migration struct {
	Nodes     *noderpc.Endpoint
	Records   *kv.Bucket      // the control records
	Control   *nats.Conn      // connection to the control account
	Connected func() []string // names of the members that have a route to this node
	Progress  func(string)    // reports what AwaitPeers is waiting for
}

// Finish records that no older node can return. The format must be raised, and 0.1.0 locked out.
func (m *Migration) Finish(ctx context.Context) error {
	if done, err := m.isComplete(ctx); err != nil || done {
		return err
	}
	if _, err := m.Records.Put(ctx, migratedKey, []byte(migratedValue), 0); !errors.Is(err, kv.ErrConflict) {
		return err
	}
	return nil // another node was first
}

func (m *Migration) isComplete(ctx context.Context) (bool, error) {
	if format, err := control.Format(ctx, m.Records); err != nil || format < Format {
		return false, err
	}
	r, err := m.Records.Get(ctx, migratedKey)
	return r.Revision > 0, err
}

// previousRelease is the oldest release that may run in one cluster with this one.
const previousRelease = "0.8.0"

// absentFor is how long a member must be disconnected before it counts as stopped. A running one connects within seconds.
const absentFor = 30 * time.Second

// versionTimeout delays a start by that much while another member is down or starting.
const versionTimeout = 200 * time.Millisecond

// ErrOlderNode means that another node runs a release before previousRelease.
var ErrOlderNode error = olderNodeError{}

type olderNodeError struct{}

func (olderNodeError) Error() string {
	return "this version runs only beside " + previousRelease + " or later"
}

// NeedsOperator tells the command that a restart cannot help. Each one would give the older node a quorum.
func (olderNodeError) NeedsOperator() {}

// CheckPeer returns ErrOlderNode if a running node has reported a version that is too old.
func CheckPeer(node, version string) error {
	if !semver.IsValid("v" + version) {
		version = "0.1.0" // the only release that reports no release number
	}
	if semver.Compare("v"+version, "v"+previousRelease) >= 0 {
		return nil
	}
	return fmt.Errorf("node %s runs version %s, and %w; upgrade all nodes to %s first, or stop all nodes and then start this version on each",
		node, version, ErrOlderNode, previousRelease)
}

// formatTopic is served only by releases that read Format. Version 0.6.0 named it after that format's first feature.
var formatTopic = noderpc.Topic[struct{}, struct{}]{Name: "authorization"}

// Serve confirms to other nodes that this release reads Format. It must precede AwaitPeers, because starting nodes wait for each other.
func (m *Migration) Serve() (stop func(), err error) {
	return formatTopic.Serve(m.Nodes, func(struct{}) (struct{}, error) { return struct{}{}, nil })
}

// AwaitPeers returns once no older release runs, or the migration is complete. It writes nothing, and returns ErrOlderNode if
// it finds such a release. A node that is connected but still starting has an unknown version, so it waits for that node.
func (m *Migration) AwaitPeers(ctx context.Context) error {
	lastSeen := make(map[string]time.Time)
	for timeout := jsclient.FirstPause; ; timeout = min(2*timeout, time.Second) { // nodes that start together respond soon
		var waiting []string
		err := task.Retry(ctx, m.Nodes.Log, "check the versions of the other nodes", func(ctx context.Context) (err error) {
			waiting, err = m.unconfirmedPeers(ctx, lastSeen, timeout)
			return err
		})
		if err != nil || len(waiting) == 0 {
			return err
		}
		m.Progress("waiting until " + strings.Join(waiting, " and ") + " reports its version, or has been stopped for " + absentFor.String())
		if !tick.Sleep(ctx, jsclient.FirstPause) {
			return context.Cause(ctx)
		}
	}
}

// unconfirmedPeers lists the members that may be running an older release. lastSeen records when each was last connected.
func (m *Migration) unconfirmedPeers(ctx context.Context, lastSeen map[string]time.Time, timeout time.Duration) (waiting []string, err error) {
	// A release that reads Format can still be too old. One that responds too late is found by the cluster's reports.
	if err := m.checkVersions(ctx, timeout); err != nil {
		return nil, err
	}
	if done, err := m.isComplete(ctx); err != nil || done {
		return nil, err
	}
	hasData, err := registry.Exists(ctx, m.Control)
	if err != nil {
		return nil, err
	}
	topic := formatTopic
	topic.Timeout = timeout
	confirmed, err := topic.CallCurrent(ctx, m.Nodes, struct{}{})
	if err != nil || len(confirmed.Missing) == 0 {
		return nil, err
	}
	connected := m.Connected()
	for _, name := range confirmed.Missing {
		isUp := name == m.Nodes.Name || slices.Contains(connected, name)
		if isUp || lastSeen[name].IsZero() {
			lastSeen[name] = time.Now()
		}
		if isUp || hasData && time.Since(lastSeen[name]) < absentFor { // a new cluster does not wait for absent members
			waiting = append(waiting, name)
		}
	}
	if hasData && len(waiting) == 0 {
		m.Nodes.Log.WarnContext(ctx, "migrating without unreachable nodes; make sure that they are stopped, or run "+previousRelease+" or later", "nodes", confirmed.Missing)
	}
	return waiting, nil
}

// checkVersions returns ErrOlderNode if another member reports too old a version within the timeout.
func (m *Migration) checkVersions(ctx context.Context, timeout time.Duration) error {
	others := slices.DeleteFunc(slices.Clone(m.Nodes.Members.Names()), func(name string) bool { return name == m.Nodes.Name })
	if len(others) == 0 {
		return nil
	}
	versions, err := membership.Versions(ctx, m.Nodes, others, max(timeout, versionTimeout))
	for name, version := range versions {
		if err := CheckPeer(name, version); err != nil {
			return fmt.Errorf("%w. Nothing was changed", err)
		}
	}
	return err
}
