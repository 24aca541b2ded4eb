package engine

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"dms/tenancy/base/natsjwt"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nkeys"
)

const (
	// File name suffixes of a stored account, and of the tombstone that nats-server leaves for a deleted one.
	tokenFile   = ".jwt"
	deletedFile = tokenFile + ".deleted"
)

// resolver is the server's local store of account JWTs.
type resolver struct {
	*server.DirAccResolver
	dir string
}

var errDeleted = errors.New("the account was deleted")

// Fetch fails at once for a deleted account. nats-server would query its peers for up to 2 s, blocking stream placement and route reads for
// all projects. If the account is recreated, peers send it within syncAccounts.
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

// openResolver opens the local account store and adds missing built-in accounts. It also returns all stored public keys.
func openResolver(o Options, budget int64) (*resolver, map[string]bool, error) {
	dir := o.accountsDir()
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, nil, fmt.Errorf("create accounts directory: %w", err)
	}
	if err := enableSyncWrites(dir); err != nil {
		o.Log.LogAttrs(context.Background(), slog.LevelWarn, "cannot enable synchronous writes for account files; any lost in a power cut are restored at startup", slog.Any("err", err))
	}
	known, err := readAccounts(dir, o.Log)
	if err != nil {
		return nil, nil, fmt.Errorf("read accounts: %w", err)
	}
	own, err := o.builtinAccounts(budget)
	if err != nil {
		return nil, nil, err
	}
	r, err := server.NewDirAccResolver(dir, 0, syncAccounts, server.RenameDeleted)
	if err != nil {
		return nil, nil, fmt.Errorf("open accounts: %w", err)
	}
	for public, token := range own {
		if known[public] {
			continue
		}
		if err := r.Store(public, token); err != nil {
			r.Close()
			return nil, nil, fmt.Errorf("store account: %w", err)
		}
		known[public] = true
	}
	return &resolver{r, dir}, known, nil
}

// builtinAccounts returns the JWTs of the accounts that a server needs before it reaches its peers, by public key.
func (o Options) builtinAccounts(budget int64) (map[string]string, error) {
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
		if all[public], err = signUndated(public, token, o.Keys.OperatorSigning()); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// signUndated re-signs an account JWT with a fixed issue time, so that all servers generate the same token and any other is newer.
// Otherwise servers would adopt each other's tokens, and update accounts that are in use.
// Source: nats-server v2.15.4, server/dirstore.go, saveUnlessOlder.
func signUndated(public, token string, signing nkeys.KeyPair) (string, error) {
	return natsjwt.Reissue(token, signing, 1, public)
}
