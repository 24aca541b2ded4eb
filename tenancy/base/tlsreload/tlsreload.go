// Package tlsreload keeps a client's TLS configuration in step with its CA and certificate files, so that a renewal needs no restart.
package tlsreload

import (
	"crypto/tls"
	"net/http"
	"os"
	"slices"
	"sync"
)

// Config is a TLS configuration that is loaded again when one of its files changes. It is safe for concurrent use.
type Config struct {
	paths []string
	load  func() (*tls.Config, error)

	mu      sync.Mutex
	current *tls.Config
	loaded  []os.FileInfo // the files when load last succeeded
}

// New returns a configuration that starts as initial. paths are the files that load reads.
func New(initial *tls.Config, load func() (*tls.Config, error), paths ...string) *Config {
	return &Config{paths: paths, load: load, current: initial, loaded: make([]os.FileInfo, len(paths))}
}

// stat returns nil for a file that is missing or cannot be read twice, such as a pipe.
func (c *Config) stat() []os.FileInfo {
	files := make([]os.FileInfo, len(c.paths))
	for i, path := range c.paths {
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
			files[i] = info
		}
	}
	return files
}

func unchanged(a, b os.FileInfo) bool {
	return os.SameFile(a, b) && a.ModTime().Equal(b.ModTime()) && a.Size() == b.Size()
}

// Current returns the last valid configuration, even while the files are being renewed. The caller must not modify it.
func (c *Config) Current() *tls.Config {
	c.mu.Lock()
	defer c.mu.Unlock()
	if files := c.stat(); !slices.Contains(files, nil) && !slices.EqualFunc(files, c.loaded, unchanged) {
		if config, err := c.load(); err == nil {
			c.current, c.loaded = config, files
		}
	}
	return c.current
}

// Transport returns a copy of base that uses the current configuration for each request.
func (c *Config) Transport(base *http.Transport) http.RoundTripper {
	return &transport{source: c, base: base, current: base}
}

type transport struct {
	source *Config
	base   *http.Transport

	mu      sync.Mutex
	config  *tls.Config
	current *http.Transport
}

func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) { return t.get().RoundTrip(r) }

// CloseIdleConnections is called by http.Client.
func (t *transport) CloseIdleConnections() { t.get().CloseIdleConnections() }

func (t *transport) get() *http.Transport {
	t.mu.Lock()
	defer t.mu.Unlock()
	if config := t.source.Current(); config != t.config {
		t.current.CloseIdleConnections()
		t.config, t.current = config, t.base.Clone()
		t.current.TLSClientConfig = config.Clone()
	}
	return t.current
}
