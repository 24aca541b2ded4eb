package engine

import (
	"cmp"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"dms/deploy/disk"
	"dms/deploy/files"
	"dms/tenancy/seal"
	"dms/tenancy/stored"
)

const identityFile = "member.json"

// identity marks a data folder with its member. If a member started on the data of another, the
// cluster would count one store as two.
type identity struct {
	Cluster string `json:"cluster"`
	Name    string `json:"name"`
	// Encrypted holds as long as the folder exists. A server with a key would add encrypted files
	// to plain ones. A server without a key takes encrypted files for damaged, and drops them.
	Encrypted bool `json:"encrypted,omitempty"`
	// Key is the id of the key, which also never changes: see DESIGN.md.
	Key byte `json:"key,omitempty"`
	// Format is the format of the data, and Engine the newest server that has written there. A
	// folder without them has the format 1.
	Format int    `json:"format,omitempty"`
	Engine string `json:"engine,omitempty"`

	stored.Members `json:"-"`
}

type plainIdentity identity

func (have *identity) UnmarshalJSON(b []byte) error {
	return stored.Read(b, (*plainIdentity)(have), &have.Members)
}

func (have identity) MarshalJSON() ([]byte, error) {
	return stored.Write(plainIdentity(have), have.Members)
}

// claim checks the mark of the data folder. It marks an empty folder. It returns the mark, whose
// key may be an older one.
func (want identity) claim(dir string) (have identity, err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return have, fmt.Errorf("create data directory: %w", err)
	}
	have, err = want.match(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return want, want.mark(dir)
	}
	return have, err
}

// match reads the mark of a data directory and compares it. If there is none, the error wraps fs.ErrNotExist.
func (want identity) match(dir string) (have identity, err error) {
	path := filepath.Join(dir, identityFile)
	data, err := os.ReadFile(path)
	if err != nil {
		return have, fmt.Errorf("read identity of the data directory: %w", err)
	}
	if err := json.Unmarshal(data, &have); err != nil {
		return have, refuse(ErrForeignData, "%s is corrupt: %v", path, err)
	}
	if err := have.readable(dir); err != nil {
		return have, err
	}
	switch {
	case have.Cluster != want.Cluster:
		return have, refuse(ErrForeignData, "%s belongs to cluster %s, not %s", dir, have.Cluster, want.Cluster)
	case have.Name != want.Name:
		return have, refuse(ErrForeignData, "%s belongs to member %s, not %s", dir, have.Name, want.Name)
	case have.Encrypted && !want.Encrypted:
		return have, refuse(ErrEncrypted, "%s holds encrypted data, but disk.encrypted is false", dir)
	case want.Encrypted && !have.Encrypted:
		return have, refuse(ErrEncrypted, "%s holds unencrypted data, but disk.encrypted is true; start with an empty directory", dir)
	}
	return have, nil
}

// storeKey returns the secret for the data folder as text, "" without encryption.
func (have identity) storeKey(dir string, all []seal.Key) (string, error) {
	if !have.Encrypted {
		return "", nil
	}
	for _, k := range all {
		if k.ID == have.Key {
			return hex.EncodeToString(k.Secret[:]), nil
		}
	}
	return "", refuse(ErrEncrypted, "%s is encrypted with key %d, which is missing from the keys directory", dir, have.Key)
}

func (want identity) mark(dir string) error {
	if err := checkEmpty(dir); err != nil {
		return err
	}
	return want.write(dir)
}

func checkEmpty(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return fmt.Errorf("list data directory: %w", err)
	}
	for _, e := range entries {
		// A crash can leave the first, and new file systems have the second. A disk is watched before its member starts.
		if e.Name() != identityFile+".new" && e.Name() != "lost+found" && !disk.OwnsFile(e.Name()) {
			return refuse(ErrForeignData, "%s is not empty and has no member.json", dir)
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

// budget returns how many bytes the streams may take: what the options say, or this member's share
// of 65 % of the disk. The rest is for Raft logs and snapshots, which the server does not count,
// and must stay partly free, because a full disk stops the whole cluster.
func (o Options) budget() (int64, error) {
	least, budget := cmp.Or(o.MinStore, defaultMinStore), o.MaxStore
	if budget == 0 {
		space, err := disk.Look(files.NearestExisting(o.Dir))
		if err != nil {
			return 0, err
		}
		budget = share(space.Total, o.SharedBy)
	}
	if budget < least {
		return 0, refuse(ErrDiskTooSmall, "%s allows %d MiB for messages; at least %d MiB are required", o.Dir, budget>>20, least>>20)
	}
	return budget, nil
}

func share(disk int64, members int) int64 {
	return disk / 100 * 65 / int64(max(members, 1))
}
