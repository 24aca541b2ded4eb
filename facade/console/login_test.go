package console

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path"
	"strings"
	"testing"
	"time"
)

func TestPeopleAreSentBackIntoTheConsoleOnly(t *testing.T) {
	for given, want := range map[string]string{
		"":                                      Path,
		"/console/":                             Path,
		"/console/queues":                       "/console/queues",
		"/console/queues/1?tab=test#x":          "/console/queues/1?tab=test#x",
		"/console/queues?q=%2F%2Fevil":          "/console/queues?q=%2F%2Fevil",
		"/console":                              Path,
		"/":                                     Path,
		"/v2/p/queues":                          Path,
		"//evil.example/console/":               Path,
		"///evil.example/console/":              Path,
		"https://evil.example/console/":         Path,
		"https:/console/":                       Path,
		"javascript:alert(1)":                   Path,
		`/console/\evil.example`:                Path,
		`\\evil.example/console/`:               Path,
		"/console/../v2":                        Path,
		"/console/..//evil.example":             Path,
		"/console/%2e%2e/v2":                    Path,
		"/console/x\r\nSet-Cookie: a=b":         Path,
		"/console/login?return=/console/":       Path,
		"/console/callback":                     Path,
		"/console/session":                      Path,
		"user@evil.example/console/":            Path,
		"/console/" + strings.Repeat("x", 2000): Path,
	} {
		if got := returnTo(given); got != want {
			t.Errorf("%q: %q, want %q", given, got, want)
		}
	}
}

func FuzzReturnTo(f *testing.F) {
	for _, s := range []string{"/console/queues", "//evil/console/", "/console/..//evil", "/console/%2f..", "https://x/console/"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		got := returnTo(s)
		u, err := url.Parse(got)
		if err != nil || u.IsAbs() || u.Host != "" || !strings.HasPrefix(got, Path) || strings.ContainsAny(got, "\\\r\n") ||
			!strings.HasPrefix(path.Clean(u.Path)+"/", Path) {
			t.Errorf("%q leads to %q", s, got)
		}
		if again := returnTo(got); again != got {
			t.Errorf("%q leads to %q, and that to %q", s, got, again)
		}
	})
}

func TestTripsAreWhatThisServiceSealed(t *testing.T) {
	now := time.Now()
	c := newConsole(t, func(o *Options) { o.Now = func() time.Time { return now } })
	want := trip{Provider: "dev", State: "s", Nonce: "n", Verifier: "v", Redirect: "u", Return: "/console/", At: now.UTC().Round(0)}
	sealed := c.sealTrip(want)
	if got, ok := c.openTrip(sealed); !ok || got != want {
		t.Fatalf("opened %+v, %v, want %+v", got, ok, want)
	}
	now = now.Add(tripTTL)
	if _, ok := c.openTrip(sealed); ok {
		t.Error("it is good for ever")
	}
	now = now.Add(-tripTTL - 2*time.Minute)
	if _, ok := c.openTrip(sealed); ok {
		t.Error("it is good before it was made")
	}
}

func TestProvidersAreAskedForWhatTheyHave(t *testing.T) {
	for name, tt := range map[string]struct {
		says         string // about its scopes
		configured   []string
		want, access string
	}{
		"nothing said":        {"", nil, "openid profile offline_access", ""},
		"all":                 {`"scopes_supported":["offline_access","openid","profile","email"],`, nil, "openid profile offline_access", ""},
		"as Google":           {`"scopes_supported":["openid","email","profile"],`, nil, "openid profile", "offline"},
		"openid alone":        {`"scopes_supported":["openid"],`, nil, "openid", "offline"},
		"what was configured": {`"scopes_supported":["openid"],`, []string{"api://dms/.default", "offline_access"}, "openid api://dms/.default offline_access", "offline"},
	} {
		t.Run(name, func(t *testing.T) {
			var p *httptest.Server
			p = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Type", "application/json")
				fmt.Fprintf(w, `{%s"issuer":%q,"authorization_endpoint":%[2]q,"token_endpoint":%[2]q,"jwks_uri":%[2]q}`, tt.says, p.URL)
			}))
			defer p.Close()
			c := newConsole(t, func(o *Options) {
				o.Providers = []Provider{{ID: "one", Issuer: p.URL, ClientID: "console", Client: p.Client(), Scopes: tt.configured}}
			})
			r := ask(c, http.MethodGet, loginPath)
			to, err := r.Location()
			if err != nil {
				t.Fatalf("%d, %v", r.StatusCode, err)
			}
			if got := to.Query(); got.Get("scope") != tt.want || got.Get("access_type") != tt.access {
				t.Errorf("asked for %q with access_type %q, want %q with %q", got.Get("scope"), got.Get("access_type"), tt.want, tt.access)
			}
		})
	}
}

func TestOfflineAccessIsRequestedWithConsent(t *testing.T) {
	for name, tt := range map[string]struct {
		says     string
		provider Provider
		want     string
	}{
		"by default":             {want: "consent"},
		"without offline_access": {provider: Provider{Scopes: []string{"profile"}}},
		"skip_consent":           {provider: Provider{SkipConsent: true}},
		"Entra ID":               {says: `"cloud_instance_name":"microsoftonline.com",`},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprintf(w, `{%s"issuer":%q,"authorization_endpoint":%[2]q,"token_endpoint":%[2]q}`, tt.says, "http://"+r.Host)
		}))
		defer server.Close()
		p := tt.provider
		p.ID, p.Issuer, p.ClientID, p.Client = "one", server.URL, "console", server.Client()
		to, err := ask(newConsole(t, func(o *Options) { o.Providers = []Provider{p} }), http.MethodGet, loginPath).Location()
		if err != nil || to.Query().Get("prompt") != tt.want {
			t.Errorf("%s: redirected to %v, %v; want the prompt %q", name, to, err, tt.want)
		}
	}
}

func FuzzOpenTrip(f *testing.F) {
	o := options()
	now := time.Now()
	o.Now = func() time.Time { return now }
	c, err := New(o)
	if err != nil {
		f.Fatal(err)
	}
	sealed := c.sealTrip(trip{Provider: "dev", State: "s", At: now})
	box, err := base64.RawURLEncoding.DecodeString(sealed)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(sealed)
	f.Add(sealed + "=")
	f.Add(sealed[:len(sealed)-1])
	f.Add("")
	f.Add(base64.RawURLEncoding.EncodeToString(box[:len(box)-1]))
	f.Fuzz(func(t *testing.T, s string) {
		if _, ok := c.openTrip(s); ok && s != sealed {
			t.Errorf("%q opens", s)
		}
	})
}

func TestCookiesAreBoundToTheHostWhereTheyCanBe(t *testing.T) {
	for _, secure := range []bool{true, false} {
		c := newConsole(t, func(o *Options) { o.Secure = secure })
		r := ask(c, "DELETE", sessionPath)
		cookies := r.Cookies()
		if len(cookies) != 1 {
			t.Fatalf("%d cookies", len(cookies))
		}
		k := cookies[0]
		if k.Secure != secure || strings.HasPrefix(k.Name, "__Host-") != secure || !k.HttpOnly || k.Path != "/" || k.Domain != "" || k.MaxAge >= 0 {
			t.Errorf("secure %v: %v", secure, k)
		}
	}
}

func TestServicesOnOneHostHaveCookiesOfTheirOwn(t *testing.T) {
	for instance, want := range map[string]string{"": "__Host-dms-session", "0a1b2c3d": "__Host-dms-session-0a1b2c3d"} {
		c := newConsole(t, func(o *Options) { o.Secure, o.Instance = true, instance })
		if got := ask(c, "DELETE", sessionPath).Cookies()[0].Name; got != want {
			t.Errorf("%q: %s, want %s", instance, got, want)
		}
	}
	o := options()
	o.Instance = "a;b"
	if _, err := New(o); err == nil {
		t.Error("what cannot be a cookie's name is taken")
	}
}

// TestSigningOutSurvivesProxies has a proxy write a host of its own.
func TestSigningOutSurvivesProxies(t *testing.T) {
	const public = "http://dms.example.com"
	c := newConsole(t, func(o *Options) { o.BaseURL = public })
	for origin, want := range map[string]int{public: http.StatusOK, "http://evil.example": http.StatusForbidden} {
		if got := ask(c, "DELETE", sessionPath, "Origin", origin).StatusCode; got != want {
			t.Errorf("from a page of %s: got %d, want %d", origin, got, want)
		}
	}
}
