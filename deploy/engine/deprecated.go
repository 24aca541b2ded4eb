package engine

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// Seat is the former name of Supervisor.
//
// Deprecated: use Supervisor.
type Seat = Supervisor

// Trio is the former name of LocalCluster.
//
// Deprecated: use LocalCluster.
type Trio = LocalCluster

// TrioOptions is the former name of LocalClusterOptions.
//
// Deprecated: use LocalClusterOptions.
type TrioOptions = LocalClusterOptions

// TakeSeat starts an embedded server, and restarts it when it fails.
//
// Deprecated: use Supervise.
func TakeSeat(o Options) (*Seat, error) { return Supervise(o) }

// TrioName returns the name of server i, counted from 0, in a single-process cluster.
//
// Deprecated: use LocalName.
func TrioName(i int) string { return LocalName(i) }

// DropSnapshots deletes the snapshots of a Raft group from a store that no server is using.
//
// Deprecated: use MoveSnapshots, which keeps the files.
func DropSnapshots(store, group string) error {
	all, err := filepath.Glob(filepath.Join(store, "jetstream", "*", "_js_", group, "snapshots", "snap.*"))
	if err != nil {
		return fmt.Errorf("list snapshots: %w", err)
	}
	var errs []error
	for _, path := range all {
		errs = append(errs, os.Remove(path))
	}
	return errors.Join(errs...)
}
