package api

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"dms/deploy/config"
	"dms/deploy/node/nodetest"
	"dms/tenancy"
	"dms/tenancy/base/testkit"
	"dms/tenancy/base/testkit/certtest"
)

func TestConsoleSignInWithAccessKey(t *testing.T) {
	t.Parallel()
	const disabledNode = 2
	configured, dir, ca := 0, t.TempDir(), certtest.NewAuthority(t)
	certtest.Write(t, ca.Issue(t, "api"), dir+"/crt", dir+"/key")
	certtest.WriteFile(t, dir+"/ca", ca.PEM())
	c := nodetest.Start(t, func(c *config.Config) {
		c.Limits.FailuresPerSecond = 0
		if configured == disabledNode {
			c.Console.AccessKeySignIn = "false"
			// One node stores bound_only for the whole cluster, and needs TLS for that.
			c.Tenants.BoundOnly = map[tenancy.ProjectID]bool{c.AccessKeys[1].Project: true}
			c.API.TLSCertFile, c.API.TLSKeyFile, c.API.ClientCAFile = dir+"/crt", dir+"/key", dir+"/ca"
		}
		configured++
	})
	owner, project := patient(c.Manager(t, 0)), c.AccessKey(0).Project
	session := c.URL(t, 0) + "/console/session"
	newKey := func() (k madeKey) {
		owner.Must(http.StatusCreated, "POST", "/access-keys", `{"roles":["viewer"]}`, &k)
		return k
	}
	signIn := func(want int, url string, k madeKey, headers ...string) *browser {
		t.Helper()
		b := newBrowser(t, nil)
		b.client.Transport.(*http.Transport).TLSClientConfig = &tls.Config{RootCAs: ca.Pool()}
		p := b.do("POST", url, fmt.Sprintf(`{"access_key":%q,"secret":%q}`, k.ID, k.Secret), append([]string{"Content-Type", "application/json"}, headers...)...)
		if p.status != want || (p.header.Get("Set-Cookie") != "") != (want == http.StatusNoContent) {
			t.Fatalf("sign-in: got %+v, want status %d", p, want)
		}
		return b
	}
	await := func(b *browser, status int, url string) {
		t.Helper()
		testkit.Eventually(t, func() (string, bool) { p := b.get(url); return p.body, p.status == status })
	}
	if p := newBrowser(t, nil).get(session); !strings.Contains(p.body, `"access_keys":true`) {
		t.Errorf("sign-in is not offered: %s", p.body)
	}

	// A session has the key's permissions on every node that allows it, until the key is revoked.
	key := newKey()
	signIn(http.StatusForbidden, session, key, "Sec-Fetch-Site", "cross-site")
	signIn(http.StatusBadRequest, session, key, "Content-Type", "text/plain")
	signIn(http.StatusMethodNotAllowed, c.URL(t, disabledNode)+"/console/session", key)
	b := signIn(http.StatusNoContent, session, key)
	await(b, http.StatusOK, c.Manager(t, 1).Base+"/queues")
	cookie := "__Host-" + b.jar.Cookies(&url.URL{Scheme: "http", Host: "127.0.0.1"})[0].String()
	if p := b.get(c.URL(t, disabledNode)+"/console/session", "Cookie", cookie); !strings.Contains(p.body, "session_refused") {
		t.Errorf("a node without access key sign-in: %s", p.body)
	}
	b.at(http.StatusForbidden, owner.Base+"/access-keys")
	testkit.Eventually(t, func() (string, bool) {
		trail := b.get(owner.Base+"/audit?action=signIn", "X-Auth-Token", owner.Token).body
		return trail, strings.Contains(trail, key.ID)
	})
	owner.Must(http.StatusNoContent, "DELETE", "/access-keys/"+key.ID, "", nil)
	await(b, http.StatusUnauthorized, c.Manager(t, 1).Base+"/queues")
	b.at(http.StatusUnauthorized, session)

	// Wrong secrets lock the key for the console and the API.
	key = newKey()
	for range 5 {
		signIn(http.StatusUnauthorized, session, madeKey{key.ID, "wrong"})
	}
	signIn(http.StatusUnauthorized, session, key)
	if status, _, body := send(t, c, 0, "GET", "/v2/"+string(project)+"/queues", "", signedWith(t, key)); status != http.StatusUnauthorized {
		t.Errorf("signed request with a locked key: %d %s", status, body)
	}

	bound := c.AccessKey(1)
	key = madeKey{bound.ID, string(bound.Secret)}
	testkit.Eventually(t, func() (string, bool) { // the other nodes learn of bound_only within two seconds
		status, _, body := send(t, c, 0, "GET", "/v2/"+string(bound.Project)+"/queues", "", signedWith(t, key))
		return body, status == http.StatusUnauthorized
	})
	signIn(http.StatusForbidden, session, key)
}
