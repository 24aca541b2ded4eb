package keyring

import (
	"bytes"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"
	"uuid"

	"dms/tenancy/base/files"
	"dms/tenancy/base/textfile"

	"github.com/nats-io/nkeys"
)

// Errors of a keys directory. The errors of Init and Load wrap these, and name the file.
var (
	ErrExists  = errors.New("key material already exists and is never overwritten")
	ErrMissing = errors.New("key material is missing")
	ErrExposed = errors.New("key material can be read by other users")
	ErrCorrupt = errors.New("key material is corrupt")
)

// Names of the files. All files are text, so that they can be copied by hand.
const (
	fileCluster  = "cluster.id"
	fileOperator = "operator.seed"
	fileSigning  = "signing.seed"
	fileSystem   = "system.seed"
	fileMaster   = "master.secret"
	fileSealing  = "sealing.keys" // one "id hexadecimal-key" per line: see DESIGN.md
	fileStore    = "store.keys"   // the same, newest first; absent until the first rotation
	fileCA       = "route-ca.pem"
	fileCAKey    = "route-ca.key" // only to issue further certificates; Load does not read it
	fileCert     = "route.pem"
	fileCertKey  = "route.key"
)

// Init generates the keys of a new cluster in a directory, which it creates (mode 0700) if needed. If the
// directory has any such file, the error wraps ErrExists. If Init fails, it leaves no file.
func Init(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("create key directory: %w", err)
	}
	for _, name := range names() {
		if _, err := os.Lstat(filepath.Join(dir, name)); err == nil {
			return fmt.Errorf("%s: %w", filepath.Join(dir, name), ErrExists)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("inspect key directory: %w", err)
		}
	}
	if err := os.Chmod(dir, 0o700); err != nil {
		return fmt.Errorf("set key directory permissions: %w", err)
	}
	content, err := generate(time.Now())
	if err != nil {
		return err
	}
	// The cluster ID comes last and Load requires it, so the keys of an interrupted Init are never used.
	for i, name := range names() {
		if err := writeNew(filepath.Join(dir, name), content[name]); err != nil {
			for _, written := range names()[:i] {
				err = errors.Join(err, os.Remove(filepath.Join(dir, written)))
			}
			return err
		}
	}
	if err := files.Sync(dir); err != nil {
		return fmt.Errorf("sync key directory: %w", err)
	}
	return nil
}

// names lists the files in the order in which they are written.
func names() []string {
	return []string{fileOperator, fileSigning, fileSystem, fileMaster, fileSealing,
		fileCA, fileCAKey, fileCert, fileCertKey, fileCluster}
}

func generate(now time.Time) (map[string][]byte, error) {
	files := make(map[string][]byte)
	for name, prefix := range map[string]nkeys.PrefixByte{
		fileOperator: nkeys.PrefixByteOperator, fileSigning: nkeys.PrefixByteOperator, fileSystem: nkeys.PrefixByteAccount,
	} {
		pair, err := nkeys.CreatePair(prefix)
		if err != nil {
			return nil, fmt.Errorf("make %s: %w", name, err)
		}
		seed, err := pair.Seed()
		if err != nil {
			return nil, fmt.Errorf("make %s: %w", name, err)
		}
		files[name] = append(seed, '\n')
	}
	files[fileMaster] = []byte(randomHex() + "\n")
	files[fileSealing] = []byte("1 " + randomHex() + "\n")
	route, err := newRouteFiles(now)
	if err != nil {
		return nil, err
	}
	files[fileCA], files[fileCAKey], files[fileCert], files[fileCertKey] = route.caCert, route.caKey, route.cert, route.key
	files[fileCluster] = []byte(uuid.New().String() + "\n")
	return files, nil
}

// NewSecret creates a file with a new secret for an access key of the configuration. It replaces no file.
func NewSecret(path string) error {
	return writeNew(path, []byte(randomHex()+"\n"))
}

func randomHex() string {
	b := randomSecret()
	return hex.EncodeToString(b[:])
}

func randomSecret() (b [secretLen]byte) {
	rand.Read(b[:]) // never fails: crypto/rand ends the process instead
	return b
}

func writeNew(path string, data []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return fmt.Errorf("write key material: %w", err)
	}
	_, err = f.Write(data)
	err = errors.Join(err, f.Sync(), f.Close())
	if err != nil {
		return errors.Join(fmt.Errorf("write key material: %w", err), os.Remove(path))
	}
	return nil
}

// Load reads a cluster's keys. Its error wraps ErrMissing, ErrExposed or ErrCorrupt, and names the file but never its content.
func Load(dir string) (*Set, error) {
	info, err := os.Stat(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf(`%s: %w: create it with "dms keys init"`, dir, ErrMissing)
	}
	if err != nil {
		return nil, fmt.Errorf("inspect key directory: %w", err)
	}
	if !info.IsDir() {
		return nil, fmt.Errorf("%s: %w: not a directory", dir, ErrCorrupt)
	}
	if !files.PrivateDir(info) {
		return nil, fmt.Errorf("%s: %w: its mode is %04o, expected 0700", dir, ErrExposed, info.Mode().Perm())
	}
	content := make(map[string][]byte)
	for _, name := range names() {
		if name == fileCAKey {
			continue
		}
		if content[name], err = read(filepath.Join(dir, name)); err != nil {
			return nil, err
		}
	}
	if text, err := read(filepath.Join(dir, fileStore)); err == nil {
		content[fileStore] = text
	} else if !errors.Is(err, ErrMissing) {
		return nil, err
	}
	s, name, err := parse(content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %w", filepath.Join(dir, name), ErrCorrupt, err)
	}
	return s, nil
}

// maxFile bounds what is read of one file, in bytes.
const maxFile = 64 << 10

func read(path string) ([]byte, error) {
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s: %w", path, ErrMissing)
	}
	if err != nil {
		return nil, fmt.Errorf("inspect key material: %w", err)
	}
	if !info.Mode().IsRegular() || info.Size() > maxFile {
		return nil, fmt.Errorf("%s: %w: it is not a small regular file", path, ErrCorrupt)
	}
	if !files.Private(info) {
		return nil, fmt.Errorf("%s: %w: its mode is %04o, expected 0600", path, ErrExposed, info.Mode().Perm())
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("read key material: %w", err)
	}
	switch filepath.Base(path) {
	case fileCA, fileCert, fileCertKey:
		data, err = textfile.ReadPEM(bytes.NewReader(data))
	default:
		data, err = textfile.Read(bytes.NewReader(data), maxFile)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %w", path, ErrCorrupt, err)
	}
	return data, nil
}

// LoadOrInit loads the keys, and generates them first if the directory is missing.
func LoadOrInit(dir string) (*Set, error) {
	if _, err := os.Stat(dir); errors.Is(err, os.ErrNotExist) {
		if err := Init(dir); err != nil {
			return nil, err
		}
	}
	return Load(dir)
}
