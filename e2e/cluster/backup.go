package cluster

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
)

// Backup runs "dms backup" for all projects on the first node.
func (c *Cluster) Backup(ctx context.Context, to string) error {
	if out, err := exec.CommandContext(ctx, c.build, "backup", "--config", c.Nodes[0].config, "--to", to).CombinedOutput(); err != nil {
		return fmt.Errorf("backup: %w: %s", err, out)
	}
	return nil
}

// KeysFolder returns the directory with the cluster's keys.
func (c *Cluster) KeysFolder() string { return filepath.Join(c.folder, "keys") }
