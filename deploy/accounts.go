package deploy

import (
	"context"
	"fmt"

	"dms/deploy/keys"
	"dms/tenancy"
	"dms/tenancy/accounts"
	"dms/tenancy/registry"
)

func accountOptions(c Config, set *keys.Set) accounts.Options {
	return accounts.Options{Signing: set.OperatorSigning(), Master: set.Master(), Nodes: c.Members()}
}

// ownAccounts returns a function that makes the service's own account, for a member that has lost
// it. The service stores there which other accounts there are.
func ownAccounts(c Config, set *keys.Set) func(bytes int64) (map[string]string, error) {
	return func(bytes int64) (map[string]string, error) {
		public, token, err := accounts.Token(accountOptions(c, set), controlProject(c, bytes))
		if err != nil {
			return nil, fmt.Errorf("create the control account: %w", err)
		}
		return map[string]string{public: token}, nil
	}
}

// controlProject describes the service's own account. total is how much one member stores; the
// samples of queues may take a part of it.
func controlProject(c Config, total int64) tenancy.Project {
	return tenancy.Project{ID: accounts.Control, Limits: tenancy.Limits{
		Queues: 16, GroupsPerQueue: 1, StoredBytes: 64<<20 + c.Monitoring.HistoryBytes(total),
	}}
}

// restoreAccounts gives the members of this process the accounts that they have lost, and waits
// until the members are ready. Not every file system stores an account before a power cut. A member
// with streams of a lost account would never be ready.
func (n *Node) restoreAccounts(ctx context.Context, reg *registry.Registry) error {
	tokens := make(map[string]string)
	for _, p := range reg.Known() {
		public, token, err := accounts.Token(accountOptions(n.config, n.keys), p)
		if err != nil {
			return fmt.Errorf("restore account of project %s: %w", p.ID, err)
		}
		tokens[public] = token
	}
	err := retry(ctx, n.log, "restore accounts", func(ctx context.Context) error { return n.storage.Restore(ctx, tokens) })
	if err != nil {
		return fmt.Errorf("restore accounts: %w", err)
	}
	if err := n.awaitReplicas(ctx); err != nil {
		return fmt.Errorf("wait for the cluster: %w", err)
	}
	return nil
}
