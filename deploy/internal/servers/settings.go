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
	"dms/deploy/internal/memory"
	"dms/deploy/keys"
	"dms/tenancy"
	"dms/tenancy/accounts"
)

// memberFolder is where a node keeps what its member stores. A cluster of one machine has a folder for each
// member, with its name.
const memberFolder = "member"

// Dirs returns the data directories of a node's members, by name.
func Dirs(c config.Config) map[string]string {
	if !c.OneMachine() {
		return map[string]string{c.Node: filepath.Join(c.DataFolder, memberFolder)}
	}
	dirs := make(map[string]string)
	for i := range config.Replicas {
		dirs[engine.LocalName(i)] = filepath.Join(c.DataFolder, engine.LocalName(i))
	}
	return dirs
}

// there reports whether the data folder has something of this name.
func there(c config.Config, name string) bool {
	_, err := os.Stat(filepath.Join(c.DataFolder, name))
	return !errors.Is(err, fs.ErrNotExist)
}

// IsFresh reports whether nothing was ever stored in the data directory.
func IsFresh(c config.Config) bool { return !there(c, memberFolder) && !there(c, engine.LocalName(0)) }

// CheckLayout rejects the data directory of a single machine in a cluster, and the reverse.
func CheckLayout(c config.Config) error {
	if !c.OneMachine() && there(c, engine.LocalName(0)) && !there(c, memberFolder) {
		return fmt.Errorf("data directory holds a single-machine cluster: rename its subdirectory %s to %s, and do the same on the other nodes", c.Node, memberFolder)
	}
	if c.OneMachine() && there(c, memberFolder) {
		return errors.New("data directory belongs to a multi-node cluster, but cluster.peers is missing")
	}
	return nil
}

func Count(c config.Config) int {
	if c.OneMachine() {
		return config.Replicas
	}
	return 1
}

func MemoryBudget(c config.Config) memory.Budget { return memory.BudgetFor(int64(c.Memory.Budget)) }

// StreamLimit returns how many replicated streams each member of the node may hold.
func StreamLimit(c config.Config) int {
	return cmp.Or(c.Queues.MaxActive, MemoryBudget(c).Streams(Count(c)))
}

func AccountOptions(c config.Config, set *keys.Set) accounts.Options {
	return accounts.Options{Signing: set.OperatorSigning(), Master: set.Master(), Nodes: c.Members()}
}

// ControlProject describes the service's own account. total is how much one member stores; the
// samples of queues may take a part of it.
func ControlProject(c config.Config, total int64) tenancy.Project {
	return tenancy.Project{ID: accounts.Control, Limits: tenancy.Limits{
		Queues: 16, GroupsPerQueue: 1, StoredBytes: 64<<20 + c.Monitoring.HistoryBytes(total),
	}}
}

// ownAccounts returns a function that makes the service's own account, for a member that has lost
// it. The service stores there which other accounts there are.
func ownAccounts(c config.Config, set *keys.Set) func(bytes int64) (map[string]string, error) {
	return func(bytes int64) (map[string]string, error) {
		public, token, err := accounts.Token(AccountOptions(c, set), ControlProject(c, bytes))
		if err != nil {
			return nil, fmt.Errorf("create the control account: %w", err)
		}
		return map[string]string{public: token}, nil
	}
}
