package accesskey

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"dms/tenancy"
)

// sentTo signs a request for the host that the client knows, and returns it as a proxy
// passes it on that writes another one.
func sentTo(t *testing.T, host, arrives string, secret Secret) *http.Request {
	t.Helper()
	r := httptest.NewRequest("GET", "/v2/p/queues", nil)
	r.RemoteAddr, r.Host = "192.0.2.1:1000", host
	if err := Sign(r, nil, testKeys()[1].ID, secret, noon); err != nil {
		t.Fatal(err)
	}
	r.Host = arrives
	return r
}

func TestASignatureMayBeForAnotherHostOfTheService(t *testing.T) {
	v := verifier(t, noon)
	none := func() ([]byte, error) { return nil, nil }
	hosts := []string{"dms.example.com", "dms.example.com:8443"}
	for sent, ok := range map[string]bool{"dms.example.com": true, "dms.example.com:8443": true, "node:8080": true, "other.example.com": false} {
		r := sentTo(t, sent, "node:8080", testKeys()[1].Secret)
		if _, err := v.VerifyRequest(r, hosts, none); (err == nil) != ok {
			t.Errorf("signed for %s: %v, want it accepted: %t", sent, err, ok)
		}
	}
	if _, err := v.VerifyRequest(sentTo(t, hosts[0], "node:8080", "wrong-wrong-wrong-wrong-wrong"), hosts, none); err == nil {
		t.Error("a wrong secret is accepted for another host")
	}
}

// TestAWrongHostLocksNothingElse sends what a proxy makes of right signatures when it
// writes a host of its own.
func TestAWrongHostLocksNothingElse(t *testing.T) {
	key := testKeys()[1]
	proxied := func(v *Verifier) bool {
		_, err := v.VerifySignature(sentTo(t, "dms.example.com", "node:8080", key.Secret), nil)
		return err == nil
	}
	direct := func(v *Verifier, host string, secret Secret) bool {
		_, err := v.VerifySignature(sentTo(t, host, host, secret), nil)
		return err == nil
	}
	password := func(v *Verifier, secret Secret) bool {
		_, _, err := v.VerifySecret(key.ID, string(secret), "192.0.2.1:1000")
		return err == nil
	}
	stuck := func() *Verifier {
		v := verifier(t, noon)
		for range 3 * lockAfter {
			if proxied(v) {
				t.Fatal("a signature for another host is accepted")
			}
		}
		if !direct(v, "dms.example.com", key.Secret) || !password(v, key.Secret) {
			t.Fatal("a proxy that writes another host locks the key")
		}
		if direct(v, "node:8080", key.Secret) {
			t.Fatal("secrets can be tried for one host without end")
		}
		return v
	}
	for name, wrong := range map[string]func(*Verifier) bool{
		"a password":        func(v *Verifier) bool { return password(v, "wrong") },
		"a second host":     func(v *Verifier) bool { return direct(v, "made-up", "wrong-wrong-wrong-wrong-wrong") },
		"a signed-for host": func(v *Verifier) bool { return direct(v, "dms.example.com", "wrong-wrong-wrong-wrong-wrong") },
	} {
		v := stuck()
		if wrong(v) {
			t.Fatalf("%s: a wrong secret is accepted", name)
		}
		if direct(v, "dms.example.com", key.Secret) || password(v, key.Secret) {
			t.Errorf("%s: secrets can be tried on beside those for the first host", name)
		}
	}
}

// TestARightSecretEndsWhatWasWrongBefore lets somebody mistype a password behind a proxy
// that writes another host.
func TestARightSecretEndsWhatWasWrongBefore(t *testing.T) {
	key, v := testKeys()[1], verifier(t, noon)
	send := func(sent, arrives string) error {
		_, err := v.VerifySignature(sentTo(t, sent, arrives, key.Secret), nil)
		return err
	}
	proxied := func() {
		t.Helper()
		if send("dms.example.com", "node:8080") == nil {
			t.Fatal("a signature for another host is accepted")
		}
	}
	proxied()
	if _, _, err := v.VerifySecret(key.ID, "wrong", "192.0.2.1:1000"); err == nil {
		t.Fatal("a wrong secret is accepted")
	}
	if err := send("dms.example.com", "dms.example.com"); err != nil {
		t.Fatal(err)
	}
	for range lockAfter {
		proxied()
	}
	if err := send("dms.example.com", "dms.example.com"); err != nil {
		t.Errorf("after a mistake that was made good, the proxy locks the key: %v", err)
	}
}

func TestADateThatIsOffIsTold(t *testing.T) {
	r := sentTo(t, "a", "a", testKeys()[1].Secret)
	_, err := verifier(t, noon.Add(17*time.Minute)).VerifySignature(r, nil)
	off, ok := errors.AsType[*DateError](err)
	if !ok || !errors.Is(err, tenancy.ErrUnauthenticated) {
		t.Fatalf("got %v", err)
	}
	const want = "the request was signed at 2026-11-22T12:00:00Z but the server time is 2026-11-22T12:17:00Z: clocks may be at most 15 minutes apart"
	if off.Error() != want {
		t.Errorf("got %q, want %q", off, want)
	}
}

// TestABodyIsReadOnlyOfWhoNamesAKey lets everything be wrong that can be seen without it.
func TestABodyIsReadOnlyOfWhoNamesAKey(t *testing.T) {
	asked := 0
	v, err := NewVerifier(Options{Keys: &rotating{testKeys()[1]}, Now: func() time.Time { return noon }, Fresh: func() { asked++ }})
	if err != nil {
		t.Fatal(err)
	}
	cut := errors.New("the client went away")
	reads := 0
	body := func() ([]byte, error) { reads++; return nil, cut }
	for name, change := range map[string]func(*http.Request){
		"unknown key":         func(r *http.Request) { _ = Sign(r, nil, "UNKNOWN", "any-secret-any-secret", noon) },
		"old date":            func(r *http.Request) { _ = Sign(r, nil, testKeys()[1].ID, testKeys()[1].Secret, noon.Add(-time.Hour)) },
		"signed header lacks": func(r *http.Request) { r.Header.Del("Content-Type") },
		"no signature":        func(r *http.Request) { r.Header.Set("Authorization", "SDK-HMAC-SHA256 Access=a") },
	} {
		r := signed(t, forms()[0], "", nil)
		change(r)
		if _, err := v.VerifyRequest(r, nil, body); !errors.Is(err, tenancy.ErrUnauthenticated) || reads > 0 {
			t.Errorf("%s: got %v, and the body was read %d times", name, err, reads)
		}
	}
	if asked != 1 {
		t.Errorf("other nodes were asked for keys %d times, want 1", asked)
	}
	if _, err := v.VerifyRequest(signed(t, forms()[0], "", nil), nil, body); err != cut || reads != 1 {
		t.Errorf("a good request whose body does not come: got %v, read %d times", err, reads)
	}
}
