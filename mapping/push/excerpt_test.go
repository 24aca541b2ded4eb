package push

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"html"
	"net/url"
	"strings"
	"testing"
	"unicode/utf8"

	"dms/mapping/domain"
)

func eachByte(format string) func(string) string {
	return func(s string) (encoded string) {
		for _, b := range []byte(s) {
			encoded += fmt.Sprintf(format, b)
		}
		return encoded
	}
}

func inJSON(s string) string {
	quoted, _ := json.Marshal(s)
	return strings.ReplaceAll(string(quoted[1:len(quoted)-1]), "/", `\/`)
}

func inBase64(e *base64.Encoding, before string) func(string) string {
	return func(s string) string { return e.EncodeToString([]byte(before + s + "!")) }
}

func TestExcerptHidesSecretsInEveryEncoding(t *testing.T) {
	const token, password, key = `Zk9/q+7<x>&"Tw=4Lm'8Rv%41`, "hunter2&co", "\x01\xfeq9 raw key \xff\x00 of 24 b."
	login := base64.StdEncoding.EncodeToString([]byte("api:" + password))
	secret := "whsec_" + base64.StdEncoding.EncodeToString([]byte(key))
	const signature = "K5oZfzN95Z9UVu1EsfQmfVNQhnkZ2pj9o9NDN/H/pI4="
	header := func(value string) domain.PushRequest {
		return domain.PushRequest{Header: map[string]string{"Authorization": value}}
	}
	encodings := map[string]func(string) string{
		"plain": func(s string) string { return s }, "upper case": strings.ToUpper, "JSON": inJSON, "HTML": html.EscapeString,
		"query": url.QueryEscape, "path": url.PathEscape, "percent": eachByte("%%%02x"), "unicode": eachByte(`\u%04x`), "literal": eachByte(`\x%02x`),
		"entities": eachByte("&#%d;"), "hex entities": eachByte("&#x%X;"), "UTF-16": eachByte("%c\x00"), "hex dump": eachByte("%02X:"), "bytes": eachByte("%d,"),
		"hex":            func(s string) string { return hex.EncodeToString([]byte(s)) },
		"JSON twice":     func(s string) string { return inJSON(inJSON(s)) },
		"query twice":    func(s string) string { return url.QueryEscape(url.QueryEscape(s)) },
		"JSON in HTML":   func(s string) string { return html.EscapeString(inJSON(s)) },
		"base64":         inBase64(base64.StdEncoding, ""),
		"shifted base64": inBase64(base64.RawURLEncoding, "Bearer "),
		"base64 in URL":  func(s string) string { return url.QueryEscape(inBase64(base64.StdEncoding, "a=")(s)) },
		"wrapped":        func(s string) string { return s[:5] + "\r\n" + s[5:] },
	}
	for name, c := range map[string]struct {
		request domain.PushRequest
		echo    string
	}{
		"bearer token":   {header("Bearer " + token), token},
		"bare token":     {header(token), token},
		"basic login":    {header("Basic " + login), login},
		"basic password": {header("Basic " + login), password},
		"signing secret": {domain.PushRequest{Secret: []byte(secret)}, secret},
		"signature":      {domain.PushRequest{}, signature},
		"query token":    {domain.PushRequest{URL: "https://example.test/in?token=" + url.QueryEscape(token)}, token},
		"path token":     {domain.PushRequest{URL: "https://example.test/in/T0k3nOfSixteenBytes"}, "T0k3nOfSixteenBytes"},
	} {
		for encoding, encode := range encodings {
			body := "rejected: " + encode(c.echo) + " (sorry)"
			got := Excerpt(c.request, domain.PushResponse{Body: []byte(body), Signature: "v1," + signature})
			if strings.TrimSpace(strings.NewReplacer(",", "", ":", "").Replace(got)) != "rejected [hidden] (sorry)" {
				t.Errorf("%s, %s: %q", name, encoding, got)
			}
		}
	}
	body := "key " + hex.EncodeToString([]byte(key))
	if got := Excerpt(domain.PushRequest{Secret: []byte(secret)}, domain.PushResponse{Body: []byte(body)}); got != "key [hidden]" {
		t.Errorf("the decoded key: %q", got)
	}
}

func TestExcerptIsOneShortLineOfText(t *testing.T) {
	request := domain.PushRequest{URL: "https://example.test/v1/invoices?format=json", Header: map[string]string{"Authorization": "Bearer s3cr3tT0kenValue"}}
	for _, c := range []struct {
		body, want string
		cut        bool
	}{
		{body: "API v1 was retired; use /v2/invoices\n", want: "API v1 was retired; use /v2/invoices"},
		{body: "{\n  \"error\": \"Bearer token is not json\"\n}", want: `{ "error": "Bearer token is not json" }`},
		{body: "\x1b[2J\u202e<b>é\xff</b>\x00", want: "[2J<b>é\ufffd</b>"},
		{body: "invalid token s3cr3tT0k...", want: "invalid token [hidden]..."},
		{body: "the token is not valid: s3cr3tT", cut: true, want: "the token is not valid:…"},
		{body: strings.Repeat("é", 1000), want: strings.Repeat("é", 254) + "…"},
		{body: strings.Repeat(". ", 252) + "s3cr3tT0kenValue", want: strings.Repeat(". ", 251) + ".…"},
		{body: " \n"},
	} {
		if got := Excerpt(request, domain.PushResponse{Body: []byte(c.body), Cut: c.cut}); got != c.want {
			t.Errorf("%q gives %q, want %q", c.body, got, c.want)
		}
	}
}

func FuzzExcerpt(f *testing.F) {
	f.Add(`%2541 &amp;#x41; \u0041\`, "Basic YTpi", true)
	f.Fuzz(func(t *testing.T, body, authorization string, cut bool) {
		got := Excerpt(domain.PushRequest{Header: map[string]string{"Authorization": authorization}}, domain.PushResponse{Body: []byte(body), Cut: cut})
		if len(got) > maxExcerpt || !utf8.ValidString(got) || strings.ContainsAny(got, "\n\x1b") {
			t.Errorf("%q", got)
		}
	})
}
