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

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
)

// readAccounts lists the accounts in the folder. After a power cut, a file may be empty or cut off.
// It is put aside, because the server would pass it on to other members.
func readAccounts(dir string, log *slog.Logger) (map[string]bool, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	had := make(map[string]bool)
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
		if readable(public, string(token)) {
			had[public] = true
			continue
		}
		log.LogAttrs(context.Background(), slog.LevelWarn, "quarantined a corrupt account file", slog.String("file", path))
		if err := os.Rename(path, path+".damaged"); err != nil {
			return nil, err
		}
	}
	return had, nil
}

// readable reports whether the token is a token of the account.
func readable(public, token string) bool {
	claims, err := jwt.DecodeAccountClaims(token)
	return err == nil && claims.Subject == public
}

// unowned lists the accounts that have streams in the store, and are not among those it had.
func (o Options) unowned(had map[string]bool) (map[string]bool, error) {
	folders, err := filepath.Glob(filepath.Join(o.storeDir(), "jetstream", "*", "streams"))
	all := make(map[string]bool)
	for _, streams := range folders {
		if public := filepath.Base(filepath.Dir(streams)); !had[public] {
			all[public] = true
		}
	}
	return all, err
}

// findWithin is how long the streams of a restored account may take to appear.
const findWithin = 3 * time.Second

// restore stores accounts that the member did not have when it started. The tokens are by public
// key. It reports whether the member must run anew: while a member recovers, it gives up the
// streams of an account that it does not find. If it gets the account from others just as a route
// tells of it, there are two of them, and the stored streams open in the one that no message reaches.
// They look healthy, and may lead.
func (m *Member) restore(ctx context.Context, tokens map[string]string) (again bool, err error) {
	if err := m.storage(); err != nil {
		return false, err
	}
	r, ok := m.server.AccountResolver().(*resolver)
	if !ok {
		return false, errors.New("the member has no account resolver")
	}
	var lost []string
	for public, token := range tokens {
		if m.had[public] {
			continue
		}
		lost = append(lost, public)
		again = again || m.unowned[public]
		if have, err := r.LoadAcc(public); err == nil && readable(public, have) {
			continue // a peer had it
		}
		m.log.LogAttrs(ctx, slog.LevelWarn, "restoring a lost account", slog.String("account", public))
		if err := r.Store(public, token); err != nil {
			return false, fmt.Errorf("restore account: %w", err)
		}
	}
	if again {
		return true, nil
	}
	ctx, cancel := context.WithTimeout(ctx, findWithin)
	defer cancel()
	t := time.NewTicker(pollEvery)
	defer t.Stop()
	for _, public := range lost {
		for !m.complete(public) {
			select {
			case <-ctx.Done():
				return true, nil
			case <-t.C:
			}
		}
	}
	return false, nil
}

// complete reports whether the member has all that it should store for the account.
func (m *Member) complete(account string) bool {
	if m.storage() != nil {
		return false
	}
	h := m.server.Healthz(&server.HealthzOptions{Account: account})
	return h.Status == "ok" || h.StatusCode == 404 // nothing is stored in it
}

// Restore stores accounts that were lost in a power cut. If the member has stored streams of
// them, or has not found those that it should have, it runs anew.
func (s *Supervisor) Restore(ctx context.Context, tokens map[string]string) error {
	m := s.Member()
	if m == nil {
		return refuse(ErrStopped, "member %s is down", s.opts.Name)
	}
	again, err := m.restore(ctx, tokens)
	if err != nil || !again {
		return err
	}
	return s.findStreams(ctx)
}

func (s *Supervisor) findStreams(ctx context.Context) error {
	s.log.LogAttrs(ctx, slog.LevelWarn, "restarting the embedded server to load the streams of restored accounts")
	return s.Work(ctx, func(string) error { return nil })
}

// awaitAccounts runs a member anew when the others have given it an account whose streams it stores.
// It is for members after the first of a process, for which nobody calls Restore.
func (s *Supervisor) awaitAccounts(ctx context.Context, m *Member) {
	t := time.NewTicker(lookEvery)
	defer t.Stop()
	for s.Member() == m {
		for public := range m.unowned {
			token, err := os.ReadFile(filepath.Join(s.opts.accountsDir(), public+tokenFile))
			if err == nil && readable(public, string(token)) {
				_ = s.findStreams(ctx) // it fails only when the supervisor ends
				return
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
	}
}

// Restore is Supervisor.Restore for all members that run.
func (c *LocalCluster) Restore(ctx context.Context, tokens map[string]string) error {
	for i := range c.Size() {
		m := c.Member(i)
		if m == nil {
			continue
		}
		again, err := m.restore(ctx, tokens)
		if err != nil {
			return err
		}
		if again {
			c.Kill(i)
			if err := c.Restart(i); err != nil {
				return err
			}
		}
	}
	return nil
}
