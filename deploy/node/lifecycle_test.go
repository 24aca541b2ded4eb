package node

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io"
	"log/slog"
	"math/big"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"dms/deploy/config"
	"dms/deploy/engine/enginetest"
	"dms/deploy/keyring"
	"dms/deploy/node/servers"
	"dms/tenancy"
	"dms/tenancy/base/testkit"
	"dms/tenancy/base/testkit/porttest"

	"go.uber.org/goleak"
)

// TestMain fails if a test leaks a goroutine.
func TestMain(m *testing.M) {
	enginetest.RunBeside(6)
	goleak.VerifyTestMain(m)
}

const testLimit = time.Minute

func quiet() *slog.Logger { return slog.New(slog.DiscardHandler) }

// loneNode configures one node whose two peers never start.
func loneNode(t *testing.T) config.Config {
	t.Helper()
	dir := t.TempDir()
	c := config.Default()
	c.Node = "n1"
	c.DataDir, c.KeysDir = filepath.Join(dir, "data"), filepath.Join(dir, "keys")
	c.API.Listen, c.Admin.Listen = "127.0.0.1:0", "127.0.0.1:0"
	c.Disk.Limit, c.Disk.Reserve = 1<<30, 1<<20
	for _, name := range []string{"n1", "n2", "n3"} {
		c.Cluster.Peers = append(c.Cluster.Peers, config.Peer{Name: name, Address: porttest.Address(t)})
	}
	c.Cluster.Listen = c.Cluster.Peers[0].Address
	if err := keyring.Init(c.KeysDir); err != nil {
		t.Fatal(err)
	}
	return c
}

func get(t *testing.T, url string) (status int, body string, header http.Header) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	client := &http.Client{CheckRedirect: testkit.NoRedirect, Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(data), resp.Header
}

func TestNodeWithoutPeersIsAliveButNotReady(t *testing.T) {
	n, err := New(t.Context(), loneNode(t), quiet())
	if err != nil {
		t.Fatal(err)
	}
	// The listeners must respond even before Start, because opening storage can be slow.
	if status, body, _ := get(t, n.AdminURL()+"/livez"); status != http.StatusOK {
		t.Errorf("/livez answers %d %q, want 200", status, body)
	}
	if status, body, _ := get(t, n.AdminURL()+"/readyz"); status != http.StatusServiceUnavailable || body != "starting\n" {
		t.Errorf("/readyz answers %d %q, want 503 starting", status, body)
	}
	status, body, header := get(t, n.URL()+"/v2/d3500000000000000000000000000001/queues")
	if id := header.Get("X-Request-Id"); status != http.StatusServiceUnavailable || header.Get("Retry-After") == "" || id == "" || !strings.Contains(body, `"request_id":"`+id+`"`) {
		t.Errorf("the API answers %d %q %v, want 503 with Retry-After and the request's id", status, body, header)
	}
	if status, _, _ := get(t, n.AdminURL()+"/v2/d3500000000000000000000000000001/queues"); status != http.StatusNotFound {
		t.Errorf("the admin listener answers an API call with %d, want 404", status)
	}
	started := make(chan error, 1)
	go func() { started <- n.Start(t.Context()) }() // the Stop below ends this goroutine
	// Wait until Start is running; it holds n.mu throughout.
	for n.mu.TryLock() {
		n.mu.Unlock()
		if len(started) > 0 {
			t.Fatalf("the start has ended: %v", <-started)
		}
		runtime.Gosched()
	}
	ctx, cancel := context.WithTimeout(t.Context(), testLimit)
	defer cancel()
	if err := n.Stop(ctx); err != nil {
		t.Errorf("stop: %v", err)
	}
	if err := <-started; !errors.Is(err, errStopped) {
		t.Errorf("Start answers %v, want that it was stopped", err)
	}
	if err := n.Stop(ctx); err != nil {
		t.Errorf("stop again: %v", err)
	}
	if err := n.Start(ctx); !errors.Is(err, errStarted) {
		t.Errorf("a start after the end answers %v", err)
	}
}

func TestNodeThatNeverStartedCanBeStopped(t *testing.T) {
	c := loneNode(t)
	for range 2 { // the second round proves that the first released all resources
		n, err := New(t.Context(), c, quiet())
		if err != nil {
			t.Fatal(err)
		}
		if err := n.Stop(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

func TestFailedNewReleasesItsResources(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	good := loneNode(t)
	notAFolder := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(notAFolder, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for name, breakIt := range map[string]func(*config.Config){
		"the API address is taken":     func(c *config.Config) { c.API.Listen = taken.Addr().String() },
		"the admin address is taken":   func(c *config.Config) { c.Admin.Listen = taken.Addr().String() },
		"the cluster address is taken": func(c *config.Config) { c.Cluster.Listen = taken.Addr().String() },
		"the certificate is missing": func(c *config.Config) {
			c.API.TLSCertFile, c.API.TLSKeyFile = notAFolder+".crt", notAFolder+".key"
		},
		"the keys are missing": func(c *config.Config) { c.KeysDir = notAFolder },
		"a secret is missing": func(c *config.Config) {
			c.AccessKeys = []config.AccessKey{{ID: "K", SecretFile: notAFolder, Project: devProjects()[0].ID, Roles: []tenancy.Role{tenancy.Viewer}}}
		},
		"the configuration is not valid": func(c *config.Config) { c.Node = "n4" },
	} {
		t.Run(name, func(t *testing.T) {
			c := good
			breakIt(&c)
			if n, err := New(t.Context(), c, quiet()); err == nil {
				t.Fatalf("made a node: %v", n.Stop(t.Context()))
			}
			unlock, err := lockDir(good.DataDir)
			if err != nil {
				t.Fatalf("the data folder is still taken: %v", err)
			}
			if err := unlock(t.Context()); err != nil {
				t.Fatal(err)
			}
		})
	}
	n, err := New(t.Context(), good, quiet())
	if err != nil {
		t.Fatalf("after all failures: %v", err)
	}
	if err := n.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func TestTwoNodesCannotShareADataDirectory(t *testing.T) {
	c := loneNode(t)
	n, err := New(t.Context(), c, quiet())
	if err != nil {
		t.Fatal(err)
	}
	if second, err := New(t.Context(), c, quiet()); !errors.Is(err, ErrDirInUse) {
		t.Errorf("a second node got %v, %v, want ErrFolderInUse", second, err)
	}
	if err := n.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func TestRunReturnsWhenCanceledDuringStartup(t *testing.T) {
	n, err := New(t.Context(), loneNode(t), quiet())
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { // the cancel below ends this goroutine
		done <- n.Run(ctx, func() error { return errors.New("a lone node said that it is ready") })
	}()
	get(t, n.AdminURL()+"/livez") // the node is starting now
	cancel()
	select {
	case err := <-done:
		if err != nil {
			t.Errorf("Run answers %v, want nil: it was asked to stop", err)
		}
	case <-time.After(testLimit):
		t.Fatal("Run did not end")
	}
}

// failingStorage is a server set whose permanent failure the test controls.
type failingStorage struct {
	servers.Set
	failed chan error
}

func (s failingStorage) Failed() <-chan error { return s.failed }

// Only a new process can replace stuck storage, so startup must fail instead of waiting.
func TestRunEndsWhenTheStorageFailsWhileStarting(t *testing.T) {
	n, err := New(t.Context(), loneNode(t), quiet())
	if err != nil {
		t.Fatal(err)
	}
	stuck := failingStorage{n.host.storage, make(chan error, 1)}
	stuck.failed <- ErrStuck
	n.host.storage = stuck
	ctx, cancel := context.WithTimeout(t.Context(), testLimit)
	defer cancel()
	if err := n.Run(ctx, func() error { return errors.New("a lone node said that it is ready") }); !errors.Is(err, ErrStuck) {
		t.Errorf("Run answers %v, want %v", err, ErrStuck)
	}
	if err := n.Stop(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestAPIUsesTLSWhenItHasACertificate(t *testing.T) {
	c := loneNode(t)
	pool := selfSigned(t, &c)
	n, err := New(t.Context(), c, quiet())
	if err != nil {
		t.Fatal(err)
	}
	started := make(chan error, 1)
	go func() { started <- n.Start(t.Context()) }() // the Stop below ends this goroutine
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, n.URL()+"/openapi.yaml", nil)
	if err != nil {
		t.Fatal(err)
	}
	client := &http.Client{CheckRedirect: testkit.NoRedirect, Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: pool}}}
	resp, err := client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	if err := resp.Body.Close(); err != nil || resp.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("over TLS the starting node answers %d, %v, want 503", resp.StatusCode, err)
	}
	if status, _, _ := get(t, "http://"+n.Addr()+"/openapi.yaml"); status != http.StatusBadRequest {
		t.Errorf("without TLS the node answers %d, want 400", status)
	}
	if err := n.Stop(t.Context()); err != nil {
		t.Error(err)
	}
	<-started
}

// selfSigned configures a self-signed API certificate, and returns a pool that trusts it.
func selfSigned(t *testing.T, c *config.Config) *x509.CertPool {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, IsCA: true, BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	c.API.TLSCertFile, c.API.TLSKeyFile = filepath.Join(dir, "crt"), filepath.Join(dir, "key")
	for path, block := range map[string]*pem.Block{
		c.API.TLSCertFile: {Type: "CERTIFICATE", Bytes: der}, c.API.TLSKeyFile: {Type: "PRIVATE KEY", Bytes: secret},
	} {
		if err := os.WriteFile(path, pem.EncodeToMemory(block), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AddCert(cert)
	return pool
}
