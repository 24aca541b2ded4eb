package node

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"dms/deploy/config"
	"dms/tenancy/base/textfile"
	"dms/tenancy/base/tick"
)

const (
	// reloadEvery is how often the TLS files are reread. Modification times could miss two replacements within a second.
	reloadEvery = 2 * time.Second
	maxTLSFile  = 1 << 20
)

// listenerTLS holds a listener's TLS configuration, and reloads it when its files change. Open connections are unaffected.
type listenerTLS struct {
	certFile, keyFile string
	clientCAFile      string // CA file for verifying client certificates; empty disables them
	log               *slog.Logger

	sum     [sha256.Size]byte // checksum of the loaded files; after startup only watch uses it
	current atomic.Pointer[tls.Config]
}

// newListenerTLS loads the TLS files. The caller runs watch to pick up later changes.
func newListenerTLS(l config.APIListener, log *slog.Logger) (*listenerTLS, error) {
	t := &listenerTLS{certFile: l.TLSCertFile, keyFile: l.TLSKeyFile, clientCAFile: l.ClientCAFile, log: log}
	if _, err := t.load(); err != nil {
		return nil, err
	}
	return t, nil
}

// config returns a server configuration that uses the latest loaded certificate for each handshake.
func (t *listenerTLS) config() *tls.Config {
	return &tls.Config{
		MinVersion:         tls.VersionTLS12,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return t.current.Load(), nil },
	}
}

// load reads the TLS files and applies them if they have changed. On error, the previous configuration stays in use.
func (t *listenerTLS) load() (changed bool, err error) {
	files := []string{t.certFile, t.keyFile}
	if t.clientCAFile != "" {
		files = append(files, t.clientCAFile)
	}
	settings := []string{"api.tls_cert_file", "api.tls_key_file", "api.client_ca_file"}
	content := make([][]byte, len(files))
	h := sha256.New()
	for i, path := range files {
		if content[i], err = config.ReadBounded(path, maxTLSFile); err != nil {
			return false, fmt.Errorf("%s: %w", settings[i], err)
		}
		if content[i], err = textfile.ReadPEM(bytes.NewReader(content[i])); err != nil {
			return false, fmt.Errorf("%s: %s: %w", settings[i], path, err)
		}
		fmt.Fprintf(h, "%d\n", len(content[i]))
		h.Write(content[i])
	}
	sum := [sha256.Size]byte(h.Sum(nil))
	if t.current.Load() != nil && sum == t.sum {
		return false, nil
	}
	pair, err := tls.X509KeyPair(content[0], content[1])
	if err != nil {
		// The library checks the certificate first, so this error about a missing key means that the certificate is valid.
		_, alone := tls.X509KeyPair(content[0], nil)
		if strings.Contains(alone.Error(), "key input") && !strings.HasPrefix(err.Error(), "x509:") {
			return false, fmt.Errorf("%s: %w", settings[1], err)
		}
		return false, fmt.Errorf("%s: %w", settings[0], err)
	}
	c := &tls.Config{
		MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{pair},
		// http.Server does not add the ALPN protocols to a configuration from GetConfigForClient.
		NextProtos: []string{"h2", "http/1.1"},
	}
	if t.clientCAFile != "" {
		pool := x509.NewCertPool()
		if !pool.AppendCertsFromPEM(content[2]) {
			return false, errors.New("api.client_ca_file: no PEM certificate found")
		}
		c.ClientAuth, c.ClientCAs = tls.VerifyClientCertIfGiven, pool
		// A resumed session would accept a client certificate even after the removal of its CA.
		c.SessionTicketsDisabled = true
	}
	t.current.Store(c)
	t.sum = sum
	return true, nil
}

func (t *listenerTLS) watch(ctx context.Context) {
	logged := ""
	for tick.Sleep(ctx, reloadEvery) {
		changed, err := t.load()
		switch {
		case err != nil && err.Error() != logged: // log a repeated error only once
			t.log.LogAttrs(ctx, slog.LevelWarn, "failed to reload the API certificate; keeping the previous one", slog.Any("error", err))
			logged = err.Error()
		case changed:
			t.log.LogAttrs(ctx, slog.LevelInfo, "API certificate reloaded", slog.Time("ends", t.current.Load().Certificates[0].Leaf.NotAfter))
		}
		if err == nil {
			logged = ""
		}
	}
}
