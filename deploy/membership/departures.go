package membership

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"dms/tenancy/base/files"
	"dms/tenancy/storage/jsclient"
	"dms/tenancy/storage/kv"
)

// departuresKey is the record of the members that leave the cluster, and of those that have left.
const departuresKey = "cluster.departures"

// departure records that a member is leaving or has left. Its name cannot be reused.
type departure struct {
	Since time.Time `json:"since"`
	Left  bool      `json:"left,omitempty"` // otherwise its replicas still move to others
}

// departures is indexed by member name.
type departures map[string]departure

func readDepartures(ctx context.Context, store *kv.Bucket) (departures, uint64, error) {
	r, err := store.Get(ctx, departuresKey)
	if err != nil {
		return nil, 0, err
	}
	all := make(departures)
	if len(r.Value) > 0 {
		if err := json.Unmarshal(r.Value, &all); err != nil {
			return nil, 0, fmt.Errorf("decode the list of retired nodes: %w", err)
		}
	}
	return all, r.Revision, nil
}

// changeDepartures changes the record by a function, which may be called several times.
func changeDepartures(ctx context.Context, store *kv.Bucket, change func(departures)) error {
	for {
		all, revision, err := readDepartures(ctx, store)
		if err != nil {
			return err
		}
		change(all)
		if _, err = store.Put(ctx, departuresKey, jsclient.JSON(all), revision); !errors.Is(err, kv.ErrConflict) {
			return err
		}
	}
}

func (d departures) leave(name string) {
	since := d[name].Since
	if since.IsZero() {
		since = time.Now().UTC()
	}
	d[name] = departure{Since: since, Left: true}
}

func (d departures) anyLeaving() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(d)), func(one departure) bool { return !one.Left })
}

// ErrLeft stops a node that has left the cluster, and rejects its start.
var ErrLeft = errors.New("this node has left the cluster permanently; to reuse the machine, start it with a new name and an empty data directory")

// leftFile marks the data directory of a departed node, which would otherwise rejoin at each start before it is rejected.
const leftFile = "left"

// CheckNotLeft returns ErrLeft if MarkLeft has marked the data directory.
func CheckNotLeft(dir string) error {
	switch _, err := os.Stat(filepath.Join(dir, leftFile)); {
	case err == nil:
		return ErrLeft
	case !errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("data directory: %w", err)
	}
	return nil
}

// MarkLeft marks the data directory of a node that has left the cluster.
func MarkLeft(dir, node string) error {
	return files.Replace(filepath.Join(dir, leftFile), []byte(node+" has left the cluster\n"))
}

// Departed lists the nodes that have left the cluster.
func Departed(ctx context.Context, store *kv.Bucket) (names []string, err error) {
	all, _, err := readDepartures(ctx, store)
	for name, d := range all {
		if d.Left {
			names = append(names, name)
		}
	}
	return names, err
}
