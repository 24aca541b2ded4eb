package engine

import (
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"dms/deploy/disk"
	"dms/tenancy/base/files"
	"dms/tenancy/base/seal"
	"dms/tenancy/base/stored"

	"github.com/nats-io/nats-server/v2/server"
	"golang.org/x/mod/semver"
)

const identityFile = "member.json"

// identity is the content of member.json, which ties a data directory to one server; see DESIGN.md, "The data directory".
type identity struct {
	Cluster string `json:"cluster"`
	Name    string `json:"name"`
	// Encrypted and Key, the ID of the encryption key, are fixed for the lifetime of the directory.
	Encrypted bool `json:"encrypted,omitempty"`
	Key       byte `json:"key,omitempty"`
	// Format is the data format, 1 if missing. Engine is the newest nats-server version that has written to the directory.
	Format int    `json:"format,omitempty"`
	Engine string `json:"engine,omitempty"`

	stored.UnknownFields
}

type plainIdentity identity

func (have *identity) UnmarshalJSON(b []byte) error { return stored.Read(b, (*plainIdentity)(have)) }

func (have identity) MarshalJSON() ([]byte, error) { return stored.Write(plainIdentity(have)) }

// claim verifies the identity file, or creates it if dir is empty. The result may name an older encryption key.
func (want identity) claim(dir string) (have identity, err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return have, fmt.Errorf("create data directory: %w", err)
	}
	have, err = want.match(dir)
	if errors.Is(err, fs.ErrNotExist) {
		if err := checkEmpty(dir); err != nil {
			return want, err
		}
		return want, want.write(dir)
	}
	return have, err
}

// match checks the identity file of dir against want. If the file is missing, the error wraps fs.ErrNotExist.
func (want identity) match(dir string) (have identity, err error) {
	path := filepath.Join(dir, identityFile)
	data, err := os.ReadFile(path)
	if err != nil {
		return have, fmt.Errorf("read identity of the data directory: %w", err)
	}
	if err := json.Unmarshal(data, &have); err != nil {
		return have, wrapf(ErrForeignData, "%s is corrupt: %v", path, err)
	}
	if err := have.checkVersion(dir); err != nil {
		return have, err
	}
	switch {
	case have.Cluster != want.Cluster:
		return have, wrapf(ErrForeignData, "%s belongs to cluster %s, not %s", dir, have.Cluster, want.Cluster)
	case have.Name != want.Name:
		return have, wrapf(ErrForeignData, "%s belongs to member %s, not %s", dir, have.Name, want.Name)
	case have.Encrypted && !want.Encrypted:
		return have, wrapf(ErrEncrypted, "%s holds encrypted data, but disk.encrypted is false", dir)
	case want.Encrypted && !have.Encrypted:
		return have, wrapf(ErrEncrypted, "%s holds unencrypted data, but disk.encrypted is true; start with an empty directory", dir)
	}
	return have, nil
}

// storeKey returns the directory's encryption key in hex, or "" if the directory is not encrypted.
func (have identity) storeKey(dir string, all []seal.Key) (string, error) {
	if !have.Encrypted {
		return "", nil
	}
	for _, k := range all {
		if k.ID == have.Key {
			return hex.EncodeToString(k.Secret[:]), nil
		}
	}
	return "", wrapf(ErrEncrypted, "%s is encrypted with key %d, which is missing from the keys directory", dir, have.Key)
}

func checkEmpty(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return fmt.Errorf("list data directory: %w", err)
	}
	for _, e := range entries {
		// A crash can leave the temporary file, and the disk monitor starts first.
		if e.Name() != identityFile+".new" && e.Name() != "lost+found" && !disk.OwnsFile(e.Name()) {
			return wrapf(ErrForeignData, "%s is not empty and has no member.json", dir)
		}
	}
	return nil
}

func (want identity) write(dir string) error {
	data, err := json.Marshal(want)
	if err == nil {
		err = files.Replace(filepath.Join(dir, identityFile), append(data, '\n'))
	}
	if err != nil {
		return fmt.Errorf("mark data directory: %w", err)
	}
	return nil
}

// budget returns the storage limit for streams in bytes: MaxStore, or else this server's share of 65% of the disk. The rest is for Raft
// logs and snapshots, and spare, because full disks stop the cluster.
func (o Options) budget() (int64, error) {
	least, budget := cmp.Or(o.MinStore, defaultMinStore), o.MaxStore
	if budget == 0 {
		space, err := disk.ReadSpace(files.NearestExisting(o.Dir))
		if err != nil {
			return 0, err
		}
		budget = share(space.Total, o.SharedBy)
	}
	if budget < least {
		return 0, wrapf(ErrDiskTooSmall, "%s allows %d MiB for messages; at least %d MiB are required", o.Dir, budget>>20, least>>20)
	}
	return budget, nil
}

func share(disk int64, members int) int64 {
	return disk / 100 * 65 / int64(max(members, 1))
}

// Preflight runs Start's checks of the data directory, and returns the storage limit in bytes. It is safe while the server runs.
func Preflight(o Options) (limit int64, err error) {
	all := o.Keys.Store()
	have, err := identity{Cluster: o.Keys.ClusterID().String(), Name: o.Name, Encrypted: o.Encrypted}.match(o.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		err = checkEmpty(o.Dir)
	} else if err == nil {
		_, err = have.storeKey(o.Dir, all)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return 0, err
	}
	return o.budget()
}

// Format is the newest format of a data directory that this build reads. Package upgrade has that of the cluster's metadata.
const Format = 3

const Version = server.VERSION

// newer reports whether nats-server version a is later than b. The empty version precedes all others.
func newer(a, b string) bool { return semver.Compare("v"+a, "v"+b) > 0 }

// checkVersion returns ErrNewerData for a newer data format, or a newer major version of nats-server.
func (have identity) checkVersion(dir string) error {
	if have.Format > Format {
		return wrapf(ErrNewerData, "%s has data format %d, but this version supports up to %d; run the version that wrote it, or a newer one. Nothing was changed", dir, have.Format, Format)
	}
	if semver.Compare(semver.Major("v"+have.Engine), semver.Major("v"+Version)) > 0 {
		return wrapf(ErrNewerData, "%s was written by nats-server %s, but this version embeds %s; run the version that wrote it, or a newer one. Nothing was changed", dir, have.Engine, Version)
	}
	return nil
}

// recordVersion raises the data format and the nats-server version in the identity file.
func (have identity) recordVersion(dir string, log *slog.Logger) identity {
	next := have
	next.Format = max(have.Format, 1)
	if newer(Version, have.Engine) {
		next.Engine = Version
	}
	if next.Format == have.Format && next.Engine == have.Engine {
		return have
	}
	if err := next.write(dir); err != nil { // a full disk must not prevent startup
		log.LogAttrs(context.Background(), slog.LevelWarn, "failed to record the nats-server version in the data directory", slog.Any("err", err))
	}
	return next
}
