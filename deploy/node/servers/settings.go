package servers

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"dms/deploy/config"
	"dms/deploy/engine"
	"dms/deploy/keyring"
	"dms/deploy/memory"
	"dms/tenancy"
	"dms/tenancy/accounts"
)

// serverDir is the server's subdirectory of the data directory. A single machine instead has one for each server, by name.
const serverDir = "member"

// Dirs returns the data directories of a node's servers, by name.
func Dirs(c config.Config) map[string]string {
	if !c.OneMachine() {
		return map[string]string{c.Node: filepath.Join(c.DataDir, serverDir)}
	}
	dirs := make(map[string]string)
	for i := range config.Replicas {
		dirs[engine.LocalName(i)] = filepath.Join(c.DataDir, engine.LocalName(i))
	}
	return dirs
}

func exists(c config.Config, name string) bool {
	_, err := os.Stat(filepath.Join(c.DataDir, name))
	return !errors.Is(err, fs.ErrNotExist)
}

// CheckLayout rejects the data directory of a single machine in a cluster, and the reverse.
func CheckLayout(c config.Config) error {
	if !c.OneMachine() && exists(c, engine.LocalName(0)) && !exists(c, serverDir) {
		return fmt.Errorf("data directory holds a single-machine cluster: rename its subdirectory %s to %s, and do the same on the other nodes", c.Node, serverDir)
	}
	if c.OneMachine() && exists(c, serverDir) {
		return errors.New("data directory belongs to a multi-node cluster, but cluster.peers is missing")
	}
	return nil
}

// Count returns the number of servers in this process.
func Count(c config.Config) int {
	if c.OneMachine() {
		return config.Replicas
	}
	return 1
}

// MemoryBudget returns the configured or derived memory budget of the process.
func MemoryBudget(c config.Config) memory.Budget { return memory.BudgetFor(int64(c.Memory.Budget)) }

// StreamLimit returns how many replicated streams each server may hold.
func StreamLimit(c config.Config) int {
	return cmp.Or(c.Queues.MaxActive, MemoryBudget(c).Streams(Count(c)))
}

func AccountOptions(c config.Config, set *keyring.Set) accounts.Options {
	return accounts.Options{Signing: set.OperatorSigning(), Master: set.Master(), Nodes: c.Members()}
}

// controlBytes puts the storage limit of the control account out of reach. Each project's records there have their own limits. A
// total would let full projects block the others, and at that total the servers would also reject deletions.
const controlBytes = 1 << 40

// ControlProject describes the control account. total is one server's storage limit, part of which is used for queue samples.
func ControlProject(c config.Config, total int64) tenancy.Project {
	return tenancy.Project{ID: accounts.Control, Limits: tenancy.Limits{
		Queues: 16, GroupsPerQueue: 1, StoredBytes: controlBytes + c.Monitoring.HistoryBytes(total),
	}}
}

// controlAccount recreates the control account, which lists all others, for a server that has lost it.
func controlAccount(c config.Config, set *keyring.Set) func(bytes int64) (map[string]string, error) {
	return func(bytes int64) (map[string]string, error) {
		public, token, err := accounts.Token(AccountOptions(c, set), ControlProject(c, bytes))
		if err != nil {
			return nil, fmt.Errorf("create the control account: %w", err)
		}
		return map[string]string{public: token}, nil
	}
}
