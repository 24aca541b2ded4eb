package backup

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"time"

	"dms/deploy/backup/backupstore"
	"dms/deploy/keyring"
)

type Address struct {
	URL     string
	KeysDir string // of the cluster
	// CertFile has certificates in PEM that are trusted beside those of the system: of authorities, or that of the service.
	CertFile string
	// InsecurePlaintext allows plain HTTP beyond loopback.
	InsecurePlaintext bool
}

// Listening is the address of a service on this machine, by its listener.
func Listening(listen, keysDir, certFile string) (Address, error) {
	host, port, err := net.SplitHostPort(listen)
	if err != nil {
		return Address{}, err
	}
	if ip, err := netip.ParseAddr(host); host == "" || err == nil && ip.IsUnspecified() {
		host = "127.0.0.1"
	}
	u := url.URL{Scheme: "http", Host: net.JoinHostPort(host, port)}
	if certFile != "" {
		u.Scheme = "https"
	}
	return Address{URL: u.String(), KeysDir: keysDir, CertFile: certFile}, nil
}

// Reach creates a client for a service. It does not connect.
func Reach(a Address) (*Client, error) {
	set, err := keyring.Load(a.KeysDir)
	if err != nil {
		return nil, err
	}
	credential, err := NewCredential(set)
	if err != nil {
		return nil, err
	}
	key, err := newKey(set)
	if err != nil {
		return nil, err
	}
	u, err := url.Parse(a.URL)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, fmt.Errorf("%q is not an http or https URL", a.URL)
	}
	if ip, err := netip.ParseAddr(u.Hostname()); u.Scheme == "http" && !a.InsecurePlaintext && u.Hostname() != "localhost" && (err != nil || !ip.IsLoopback()) {
		return nil, errors.New("plain HTTP is allowed only on loopback; use an https URL, or --insecure-plaintext on a trusted network")
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if a.CertFile != "" {
		if config.RootCAs, config.ServerName, err = trust(a.CertFile, u.Hostname()); err != nil {
			return nil, err
		}
	}
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: config, TLSHandshakeTimeout: 10 * time.Second, IdleConnTimeout: time.Minute}
	client := &http.Client{Transport: transport, CheckRedirect: backupstore.NoRedirect}
	return &Client{URL: a.URL, HTTP: client, Credential: credential, Key: key, Notify: func(string) {}}, nil
}

// trust adds the certificates of a file to those of the system. A service that is reached by an IP address may have a certificate
// for a name. It is known by that if the file has its own certificate.
func trust(file, host string) (pool *x509.CertPool, name string, err error) {
	pool, text, err := backupstore.AddCertificates(nil, file)
	if err != nil {
		return nil, "", err
	}
	block, _ := pem.Decode(text)
	first, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return nil, "", fmt.Errorf("%s: %w", file, err)
	}
	if _, err := netip.ParseAddr(host); err == nil && !first.IsCA && first.VerifyHostname(host) != nil && len(first.DNSNames) > 0 {
		name = first.DNSNames[0]
	}
	return pool, name, nil
}
