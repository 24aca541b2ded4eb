package node

import (
	"context"
	"log/slog"
	"reflect"
	"strings"

	"dms/deploy/config"

	"github.com/coreos/go-systemd/v22/daemon"
)

// reload applies the log level and access keys, and logs which other changes need a restart. Certificates reload by themselves.
func (n *Node) reload(ctx context.Context, path string, level *slog.LevelVar) {
	r := n.running.Load()
	if r == nil {
		n.log.Warn("configuration reload ignored during startup")
		return
	}
	if !r.status.catchingUp.Load() { // while replicas catch up, systemd must not be told that the node is ready
		n.notifySystemd(daemon.SdNotifyReloading)
		defer n.notifySystemd(daemon.SdNotifyReady)
	}
	c, err := Check(path)
	if err != nil {
		n.log.Error("configuration is invalid; keeping the previous one", "err", err)
		return
	}
	if err := r.tenants.applyAccessKeys(ctx, c); err != nil {
		n.log.Error("failed to apply the configured access keys", "err", err)
	}
	if wanted, err := c.Log.SlogLevel(); err == nil { // Check has already validated the level
		level.Set(wanted)
	}
	n.log.Info("configuration reloaded", "needs_restart", strings.Join(changedSettings(n.config, c), ", "))
}

// changedSettings returns the configuration sections that differ, ignoring the settings that reload applies.
func changedSettings(old, now config.Config) (names []string) {
	old.AccessKeys, old.Log.Level = now.AccessKeys, now.Log.Level
	was, is := reflect.ValueOf(old), reflect.ValueOf(now)
	for i := range was.NumField() {
		if !reflect.DeepEqual(was.Field(i).Interface(), is.Field(i).Interface()) {
			name, _, _ := strings.Cut(was.Type().Field(i).Tag.Get("yaml"), ",")
			names = append(names, name)
		}
	}
	return names
}
