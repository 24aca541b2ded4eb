package engine

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
)

const (
	// tokenFile is the end of the names of files with accounts, and deletedFile that of what the server
	// leaves of one that was deleted.
	tokenFile   = ".jwt"
	deletedFile = tokenFile + ".deleted"
)

// resolver has the member's copy of the accounts.
type resolver struct {
	*server.DirAccResolver
	dir string
}

var errDeleted = errors.New("the account was deleted")

// Fetch returns an account. The server asks the other members for one that is not here, and waits for up to
// two seconds, also while it decides where streams lie and reads from the others. So requests that are still
// on their way for a deleted project would hold up all others. Nobody is asked for that one: if it is made
// anew, the others send it within syncAccounts.
func (r resolver) Fetch(public string) (string, error) {
	if token, err := r.LoadAcc(public); err == nil && token != "" {
		return token, nil
	}
	if _, err := os.Stat(filepath.Join(r.dir, public+deletedFile)); err == nil {
		return "", errDeleted
	}
	return r.DirAccResolver.Fetch(public)
}

func (o Options) accountsDir() string { return filepath.Join(o.Dir, "accounts") }

// openResolver opens the member's copy of the accounts, and adds those that the member can make
// itself. It also returns which accounts there are.
func openResolver(o Options, budget int64) (*resolver, map[string]bool, error) {
	dir := o.accountsDir()
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, nil, fmt.Errorf("create accounts directory: %w", err)
	}
	if err := keepSynced(dir); err != nil {
		o.Log.LogAttrs(context.Background(), slog.LevelWarn, "cannot enable synchronous writes for account files; any lost in a power cut are restored at startup", slog.Any("err", err))
	}
	had, err := readAccounts(dir, o.Log)
	if err != nil {
		return nil, nil, fmt.Errorf("read accounts: %w", err)
	}
	own, err := o.ownAccounts(budget)
	if err != nil {
		return nil, nil, err
	}
	r, err := server.NewDirAccResolver(dir, 0, syncAccounts, server.RenameDeleted)
	if err != nil {
		return nil, nil, fmt.Errorf("open accounts: %w", err)
	}
	for public, token := range own {
		if had[public] {
			continue
		}
		if err := r.Store(public, token); err != nil {
			r.Close()
			return nil, nil, fmt.Errorf("store account: %w", err)
		}
		had[public] = true
	}
	return &resolver{r, dir}, had, nil
}

// ownAccounts returns the tokens of the accounts that a member needs before it has peers, by public
// key.
func (o Options) ownAccounts(budget int64) (map[string]string, error) {
	all := make(map[string]string)
	if o.Accounts != nil {
		more, err := o.Accounts(budget)
		if err != nil {
			return nil, err
		}
		all = more
	}
	pub, err := o.Keys.System().PublicKey()
	if err != nil {
		return nil, fmt.Errorf("read system account key: %w", err)
	}
	claims := jwt.NewAccountClaims(pub)
	claims.Name = "SYS"
	if all[pub], err = claims.Encode(o.Keys.OperatorSigning()); err != nil {
		return nil, fmt.Errorf("sign system account: %w", err)
	}
	for public, token := range all {
		if all[public], err = signUndated(token, o.Keys.OperatorSigning()); err != nil {
			return nil, err
		}
	}
	return all, nil
}
