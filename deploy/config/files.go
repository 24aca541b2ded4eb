package config

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
	"time"

	"dms/tenancy"
	"dms/tenancy/auth/accesskey"
	"dms/tenancy/base/files"
	"dms/tenancy/base/textfile"
)

// ReadAccessKeys returns the configured access keys with their secrets.
func (c Config) ReadAccessKeys() ([]accesskey.Key, error) {
	out := make([]accesskey.Key, 0, len(c.AccessKeys))
	var p problems
	for i, k := range c.AccessKeys {
		at := fmt.Sprintf("access_keys[%d].secret_file", i)
		secret, err := ReadSecret(k.SecretFile)
		if !p.check(at, err) {
			continue
		}
		key := accesskey.Key{
			ID: k.ID, Secret: accesskey.Secret(secret),
			Project: k.Project, ProjectName: k.ProjectName, Roles: k.Roles, BasicAuth: k.BasicAuth,
		}
		p.check(fmt.Sprintf("access_keys[%d]", i), tenancy.KeyScope{Roles: k.Roles}.CheckBasicAuth(k.BasicAuth))
		p.check(at, key.Validate())
		out = append(out, key)
	}
	return out, errors.Join(p...)
}

// maxSecret bounds a secret file, in bytes.
const maxSecret = 4096

// ReadSecret returns a file's trimmed text. It rejects a file that other users can read. Its errors never quote the file.
func ReadSecret(path string) (string, error) {
	f, err := open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return "", err
	}
	if !info.Mode().IsRegular() {
		return "", fmt.Errorf("%s is not a file", path)
	}
	if !files.Private(info) {
		return "", fmt.Errorf("%s can be read by other users (mode %04o); run: chmod 600 %s", path, info.Mode().Perm(), path)
	}
	secret, err := textfile.Read(f, maxSecret)
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	return string(secret), nil
}

const maxCAFile = 4 << 20

// ReadAuthorities reads certificates in PEM.
func ReadAuthorities(path string) (*x509.CertPool, error) {
	b, err := ReadBounded(path, maxCAFile)
	if err != nil {
		return nil, err
	}
	if b, err = textfile.ReadPEM(bytes.NewReader(b)); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(b) {
		return nil, fmt.Errorf("%s contains no PEM certificate", path)
	}
	return pool, nil
}

// pipeLimit is how long a pipe may keep silent.
const pipeLimit = 10 * time.Second

// ReadBounded reads a file of at most limit bytes. A pipe is read, too, but not waited for without end.
func ReadBounded(path string, limit int64) ([]byte, error) {
	f, err := open(path)
	if err != nil {
		return nil, err
	}
	b, err := io.ReadAll(io.LimitReader(f, limit+1))
	if errors.Is(err, os.ErrDeadlineExceeded) {
		err = fmt.Errorf("%s is a pipe that produced no data within %v", path, pipeLimit)
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return nil, err
	}
	if int64(len(b)) > limit {
		return nil, fmt.Errorf("%s is larger than %d bytes", path, limit)
	}
	return b, nil
}

// open opens a file for reading. It does not wait for the writer of a pipe.
func open(path string) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	_ = f.SetReadDeadline(time.Now().Add(pipeLimit)) // only pipes have one
	return f, nil
}
