package node

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptrace"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dms/deploy/config"
	"dms/facade"
	"dms/tenancy/base/testkit"
	"dms/tenancy/base/testkit/certtest"
)

// tlsService is a test server that reloads its certificate. It responds with the common name of the client's
// certificate.
type tlsService struct {
	t         *testing.T
	authority *certtest.Authority
	files     config.APIListener
	tls       *listenerTLS
	url       string
}

func serveTLS(t *testing.T, log *slog.Logger, askClients bool) *tlsService {
	t.Helper()
	dir := t.TempDir()
	s := &tlsService{t: t, authority: certtest.NewAuthority(t), files: config.APIListener{
		TLSCertFile: filepath.Join(dir, "crt"), TLSKeyFile: filepath.Join(dir, "key"),
	}}
	s.write("first")
	if askClients {
		s.files.ClientCAFile = filepath.Join(dir, "ca")
		certtest.WriteFile(t, s.files.ClientCAFile, s.authority.PEM())
	}
	var err error
	if s.tls, err = newListenerTLS(s.files, log); err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := facade.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if certs := r.TLS.PeerCertificates; len(certs) > 0 {
			io.WriteString(w, certs[0].Subject.CommonName) //nolint:errcheck // the client detects a failed write
		}
	}), log)
	server.TLSConfig = s.tls.config()
	done := make(chan error, 1)
	go func() { done <- server.ServeTLS(l, "", "") }() // ends with Close, below
	t.Cleanup(func() {
		server.Close()
		<-done
	})
	s.url = "https://" + l.Addr().String()
	return s
}

// write replaces the server's certificate by a new one.
func (s *tlsService) write(name string) {
	s.t.Helper()
	certtest.Write(s.t, s.authority.Issue(s.t, name), s.files.TLSCertFile, s.files.TLSKeyFile)
}

func (s *tlsService) client(certs ...tls.Certificate) *http.Client {
	s.t.Helper()
	transport := &http.Transport{ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{
		RootCAs: s.authority.Pool(), ClientSessionCache: tls.NewLRUClientSessionCache(0),
		// Present the certificate regardless of the CAs that the server accepts.
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			if len(certs) > 0 {
				return &certs[0], nil
			}
			return new(tls.Certificate), nil
		},
	}}
	s.t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{CheckRedirect: testkit.NoRedirect, Transport: transport}
}

// get sends a request. It returns the common names of the client and server certificates, and whether the connection
// was reused.
func (s *tlsService) get(client *http.Client) (seen, server string, reused bool, err error) {
	s.t.Helper()
	ctx := httptrace.WithClientTrace(s.t.Context(), &httptrace.ClientTrace{
		GotConn: func(i httptrace.GotConnInfo) { reused = i.Reused },
	})
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, s.url, nil)
	if err != nil {
		return "", "", false, err
	}
	res, err := client.Do(req)
	if err != nil {
		return "", "", false, err
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	return string(b), res.TLS.PeerCertificates[0].Subject.CommonName, reused, err
}

// awaitCertificate opens new connections until the server presents the certificate with the given name.
func (s *tlsService) awaitCertificate(name string) {
	s.t.Helper()
	deadline := time.Now().Add(time.Minute)
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		_, server, _, err := s.get(s.client())
		if err == nil && server == name {
			return
		}
		if time.Now().After(deadline) {
			s.t.Fatalf("the server presents %q, %v, want %q", server, err, name)
		}
		<-tick.C
	}
}

// lockedLog is a log that can be read while it is written.
type lockedLog struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *lockedLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *lockedLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

func TestACertificateIsReplacedWithoutDroppingConnections(t *testing.T) {
	s := serveTLS(t, slog.New(slog.DiscardHandler), false)
	ctx, cancel := context.WithCancel(t.Context())
	var work sync.WaitGroup
	work.Go(func() { s.tls.watch(ctx) })
	old := s.client()
	if _, server, _, err := s.get(old); err != nil || server != "first" {
		t.Fatalf("got %q, %v", server, err)
	}
	// Clients that keep opening new connections must see no errors during the replacement.
	var asked, failed atomic.Int64
	for range 2 {
		work.Go(func() {
			for ctx.Err() == nil {
				asked.Add(1)
				if _, _, _, err := s.get(s.client()); err != nil {
					failed.Add(1)
					t.Errorf("a request during the change: %v", err)
					return
				}
			}
		})
	}
	for _, name := range []string{"second", "third"} {
		s.write(name)
		s.awaitCertificate(name)
		if _, server, reused, err := s.get(old); err != nil || !reused || server != "first" {
			t.Errorf("a connection from before: got %q, reused %t, %v", server, reused, err)
		}
	}
	cancel()
	work.Wait()
	if asked.Load() == 0 || failed.Load() != 0 {
		t.Errorf("%d of %d requests failed", failed.Load(), asked.Load())
	}
}

func TestABrokenCertificateChangesNothing(t *testing.T) {
	var log lockedLog
	s := serveTLS(t, slog.New(slog.NewTextHandler(&log, nil)), true)
	other := filepath.Join(t.TempDir(), "other")
	certtest.Write(t, s.authority.Issue(t, "half"), s.files.TLSCertFile, other) // the key is still the old one
	for _, broken := range []struct {
		name   string
		change func()
	}{
		{"half a pair", func() {}},
		{"no certificate", func() { certtest.WriteFile(t, s.files.TLSCertFile, []byte("x")) }},
		{"no authority", func() { s.write("second"); certtest.WriteFile(t, s.files.ClientCAFile, []byte("x")) }},
		{"too large", func() { certtest.WriteFile(t, s.files.TLSKeyFile, make([]byte, maxTLSFile+1)) }},
	} {
		broken.change()
		if changed, err := s.tls.load(); err == nil || changed {
			t.Errorf("%s: changed %t, %v", broken.name, changed, err)
		}
		if _, server, _, err := s.get(s.client()); err != nil || server != "first" {
			t.Errorf("%s: got %q, %v", broken.name, server, err)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	var work sync.WaitGroup
	work.Go(func() { s.tls.watch(ctx) })
	deadline, tick := time.Now().Add(time.Minute), time.NewTicker(10*time.Millisecond)
	defer tick.Stop()
	for !strings.Contains(log.String(), "failed to reload") && time.Now().Before(deadline) {
		<-tick.C
	}
	certtest.WriteFile(t, s.files.ClientCAFile, s.authority.PEM())
	s.write("good")
	s.awaitCertificate("good")
	cancel()
	work.Wait()
	if got := log.String(); strings.Count(got, "failed to reload") != 1 || !strings.Contains(got, "certificate reloaded") || strings.Contains(got, "PRIVATE") {
		t.Errorf("log: %s", got)
	}
}

func TestClientCertificates(t *testing.T) {
	s := serveTLS(t, slog.New(slog.DiscardHandler), true)
	mine, foreign := s.authority.Issue(t, "mine"), certtest.NewAuthority(t).Issue(t, "foreign")
	for _, c := range []struct {
		name string
		cert []tls.Certificate
		seen string
		good bool
	}{
		{"none", nil, "", true},
		{"of the authority", []tls.Certificate{mine}, "mine", true},
		{"of another authority", []tls.Certificate{foreign}, "", false},
		{"ended", []tls.Certificate{s.authority.Ended(t, "ended")}, "", false},
	} {
		seen, _, _, err := s.get(s.client(c.cert...))
		if (err == nil) != c.good || seen != c.seen {
			t.Errorf("%s: seen %q, %v", c.name, seen, err)
		}
	}
}

// A client must not be able to resume its TLS session after its CA has been removed.
func TestRemovedCAPreventsSessionResumption(t *testing.T) {
	s := serveTLS(t, slog.New(slog.DiscardHandler), true)
	mine := s.authority.Issue(t, "mine")
	client := s.client(mine)
	if seen, _, _, err := s.get(client); err != nil || seen != "mine" {
		t.Fatalf("seen %q, %v", seen, err)
	}
	client.CloseIdleConnections()
	certtest.WriteFile(t, s.files.ClientCAFile, certtest.NewAuthority(t).PEM())
	if changed, err := s.tls.load(); err != nil || !changed {
		t.Fatalf("changed %t, %v", changed, err)
	}
	if seen, _, _, err := s.get(client); err == nil {
		t.Errorf("the client is back as %q", seen)
	}
}

func TestTLSNegotiatesHTTP2(t *testing.T) {
	s := serveTLS(t, slog.New(slog.DiscardHandler), true)
	res, err := s.client(s.authority.Issue(t, "mine")).Get(s.url)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if b, err := io.ReadAll(res.Body); err != nil || res.ProtoMajor != 2 || string(b) != "mine" {
		t.Errorf("got %s %q, %v", res.Proto, b, err)
	}
}

func TestListenerTLSNeedsItsFiles(t *testing.T) {
	dir := t.TempDir()
	good := config.APIListener{TLSCertFile: filepath.Join(dir, "crt"), TLSKeyFile: filepath.Join(dir, "key")}
	certtest.Write(t, certtest.NewAuthority(t).Issue(t, "x"), good.TLSCertFile, good.TLSKeyFile)
	certtest.Write(t, certtest.NewAuthority(t).Issue(t, "y"), good.TLSCertFile+"2", good.TLSKeyFile+"2")
	for name, change := range map[string]func(*config.APIListener){
		"api.tls_cert_file: missing":      func(l *config.APIListener) { l.TLSCertFile += "x" },
		"api.tls_cert_file: a key":        func(l *config.APIListener) { l.TLSCertFile = l.TLSKeyFile },
		"api.tls_key_file: missing":       func(l *config.APIListener) { l.TLSKeyFile += "x" },
		"api.tls_key_file: a certificate": func(l *config.APIListener) { l.TLSKeyFile = l.TLSCertFile },
		"api.tls_key_file: another key":   func(l *config.APIListener) { l.TLSKeyFile += "2" },
		"api.client_ca_file: missing":     func(l *config.APIListener) { l.ClientCAFile = filepath.Join(dir, "none") },
		"api.client_ca_file: a key":       func(l *config.APIListener) { l.ClientCAFile = l.TLSKeyFile },
	} {
		l := good
		change(&l)
		setting, _, _ := strings.Cut(name, " ")
		if _, err := newListenerTLS(l, slog.New(slog.DiscardHandler)); err == nil || !strings.HasPrefix(err.Error(), setting) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
