package engine

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"dms/tenancy/base/tick"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
)

// readAccounts returns the public keys of the accounts in dir. It quarantines truncated files, which nats-server would replicate.
func readAccounts(dir string, log *slog.Logger) (map[string]bool, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	known := make(map[string]bool)
	for _, e := range entries {
		public, ok := strings.CutSuffix(e.Name(), tokenFile)
		if !ok {
			continue
		}
		path := filepath.Join(dir, e.Name())
		token, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		if validAccountToken(public, string(token)) {
			known[public] = true
			continue
		}
		log.LogAttrs(context.Background(), slog.LevelWarn, "quarantined a corrupt account file", slog.String("file", path))
		if err := os.Rename(path, path+".damaged"); err != nil {
			return nil, err
		}
	}
	return known, nil
}

func validAccountToken(public, token string) bool {
	claims, err := jwt.DecodeAccountClaims(token)
	return err == nil && claims.Subject == public
}

// lostAccounts returns the public keys of the NATS accounts that have streams in the store but are missing from known.
func (o Options) lostAccounts(known map[string]bool) (map[string]bool, error) {
	folders, err := filepath.Glob(filepath.Join(o.storeDir(), "jetstream", "*", "streams"))
	all := make(map[string]bool)
	for _, streams := range folders {
		if public := filepath.Base(filepath.Dir(streams)); !known[public] {
			all[public] = true
		}
	}
	return all, err
}

// streamLoadTimeout is how long the server may take to load the streams of a restored NATS account before it is restarted.
const streamLoadTimeout = 3 * time.Second

// restore stores the accounts that were missing at startup, and reports whether the server must restart. Recovery abandons the streams of a
// missing account. The server also registers an account twice if a peer announces it during a fetch: its streams then look healthy and may
// lead, but clients cannot reach them.
func (m *Server) restore(ctx context.Context, tokens map[string]string) (restart bool, err error) {
	if err := m.storage(); err != nil {
		return false, err
	}
	r, ok := m.server.AccountResolver().(*resolver)
	if !ok {
		return false, errors.New("the member has no account resolver")
	}
	var lost []string
	for public, token := range tokens {
		if m.knownAccounts[public] {
			continue
		}
		lost = append(lost, public)
		restart = restart || m.lostAccounts[public]
		if have, err := r.LoadAcc(public); err == nil && validAccountToken(public, have) {
			continue // the account was already fetched from a peer
		}
		if m.lostAccounts[public] { // a node that starts for the first time also lacks accounts, but has lost nothing
			m.log.LogAttrs(ctx, slog.LevelWarn, "restoring a lost account", slog.String("account", public))
		}
		if err := r.Store(public, token); err != nil {
			return false, fmt.Errorf("restore account: %w", err)
		}
	}
	if restart {
		return true, nil
	}
	ctx, cancel := context.WithTimeout(ctx, streamLoadTimeout)
	defer cancel()
	for _, public := range lost {
		for !m.complete(public) {
			if !tick.Sleep(ctx, pollEvery) {
				return true, nil
			}
		}
	}
	return false, nil
}

// complete reports whether all streams of the account that are assigned to this server are healthy.
func (m *Server) complete(account string) bool {
	if m.storage() != nil {
		return false
	}
	h := m.server.Healthz(&server.HealthzOptions{Account: account})
	return h.Status == "ok" || h.StatusCode == 404 // 404 means that the account has no streams
}

// Restore stores the accounts that a power cut has lost, and restarts the server if needed. tokens maps public keys to JWTs.
func (s *Supervisor) Restore(ctx context.Context, tokens map[string]string) error {
	m := s.Server()
	if m == nil {
		return wrapf(ErrStopped, "member %s is down", s.opts.Name)
	}
	restart, err := m.restore(ctx, tokens)
	if err != nil || !restart {
		return err
	}
	return s.reloadStreams(ctx)
}

func (s *Supervisor) reloadStreams(ctx context.Context) error {
	s.log.LogAttrs(ctx, slog.LevelWarn, "restarting the embedded server to load the streams of restored accounts")
	return s.Work(ctx, func(string) error { return nil })
}

// awaitAccounts restarts the server once a peer has supplied a lost account. Restore covers only the first start in a process.
func (s *Supervisor) awaitAccounts(ctx context.Context, m *Server) {
	for s.Server() == m {
		for public := range m.lostAccounts {
			token, err := os.ReadFile(filepath.Join(s.opts.accountsDir(), public+tokenFile))
			if err == nil && validAccountToken(public, string(token)) {
				_ = s.reloadStreams(ctx) // fails only when the supervisor stops
				return
			}
		}
		if !tick.Sleep(ctx, recheckInterval) {
			return
		}
	}
}

// Restore is Supervisor.Restore for all running servers.
func (c *LocalCluster) Restore(ctx context.Context, tokens map[string]string) error {
	for i := range c.Size() {
		m := c.Server(i)
		if m == nil {
			continue
		}
		restart, err := m.restore(ctx, tokens)
		if err != nil {
			return err
		}
		if restart {
			c.Kill(i)
			if err := c.Restart(i); err != nil {
				return err
			}
		}
	}
	return nil
}
