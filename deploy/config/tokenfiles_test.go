package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dms/tenancy/auth/oidc/oidctest"

	jose "github.com/go-jose/go-jose/v4"
)

func worldReadable(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

func asUTF16(ascii string) string {
	return "\xff\xfe" + strings.Join(strings.Split(ascii, ""), "\x00") + "\x00"
}

func TestReadToken(t *testing.T) {
	const token = "canary.b-_.c"
	for _, text := range []string{token, token + "\n", "\n " + token + " \r\n\r\n", "\ufeff" + token, asUTF16(token + "\r\n"), token + "\r\n\x1a"} {
		if got, err := ReadToken(worldReadable(t, text)); got != token || err != nil {
			t.Errorf("%q: got %q, %v", text, got, err)
		}
	}
	for text, want := range map[string]string{
		" \n": "empty", token + "\n" + token: "several lines", "Bearer " + token: `without "Bearer"`, `"` + token + `"`: "quotes",
		`{"access_token":"` + token + `"}`: "JSON", token + "\x00": "binary", strings.Repeat(token, 6000): "larger than",
	} {
		if _, err := ReadToken(worldReadable(t, text)); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "canary") {
			t.Errorf("%.40q: got %v, want %q without the token", text, err, want)
		}
	}
}

func TestReadJWKS(t *testing.T) {
	key := oidctest.Keys(t).EC
	set := func(key any) string {
		return oidctest.JSON(t, jose.JSONWebKeySet{Keys: []jose.JSONWebKey{oidctest.Public("k", "", key)}})
	}
	good := set(key.Public())
	for _, text := range []string{good, "\ufeff" + good, asUTF16(good)} {
		if got, err := ReadJWKS(worldReadable(t, text)); string(got) != good || err != nil {
			t.Errorf("%.20q: got %q, %v", text, got, err)
		}
	}
	for text, want := range map[string]string{
		"": "empty", "{\n\"keys\": [,]}": "line 2", `{"keys": []}`: "no keys", `{"issuer": "x"}`: "no keys", "[]": "no keys",
		"-----BEGIN PUBLIC KEY-----\n": "PEM is not supported", set(key): "expected a public",
	} {
		if _, err := ReadJWKS(worldReadable(t, text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: got %v, want %q", text, err, want)
		}
	}
}
