package accesskey

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

const (
	hostHeader = "host"
	// unsignedPayload is the declared hash of a body that is not signed.
	unsignedPayload = "UNSIGNED-PAYLOAD"
)

// draft is a canonical request without its body.
type draft struct {
	r       *http.Request
	query   url.Values
	headers []string // one text for each host that the client may have signed, first that of r
	signed  string
	form    form
}

// newDraft returns a draft. The client may have signed one of the hosts instead of the host of r.
func newDraft(r *http.Request, hosts, signed []string, f form) (d draft, err error) {
	d = draft{r: r, signed: strings.Join(signed, ";"), form: f}
	if d.query, err = url.ParseQuery(r.URL.RawQuery); err != nil {
		return d, errors.New("query is malformed")
	}
	for i, host := range append([]string{r.Host}, hosts...) {
		if i > 0 && (host == r.Host || !slices.Contains(signed, hostHeader)) {
			continue
		}
		headers, err := canonicalHeaders(r, host, signed, f.quirks || f.amazon)
		if err != nil {
			return d, err
		}
		d.headers = append(d.headers, headers)
	}
	return d, nil
}

// canonicals returns a canonical request for each host, or two for a scoped POST without a body: its clients sign the query as the body,
// unless they have an empty body object.
func (d draft) canonicals(body []byte) ([]string, error) {
	payload, err := payloadHash(d.r.Header, d.form.contentHeader(), body)
	if err != nil {
		return nil, err
	}
	path := canonicalPath(d.r.URL.Path)
	if d.form.amazon {
		path = amazonPath(d.r.URL)
	}
	var all []string
	join := func(query, payload string) {
		for _, headers := range d.headers {
			all = append(all, strings.Join([]string{d.r.Method, path, query, headers, d.signed, payload}, "\n"))
		}
	}
	if !d.form.quirks {
		join(canonicalQuery(d.query), payload)
		return all, nil
	}
	join(quirkyQuery(d.query), payload)
	// With a declared body hash, nothing in this variant would cover the query.
	if d.r.Method == http.MethodPost && len(body) == 0 && len(d.r.Header.Values(d.form.contentHeader())) == 0 {
		join("", hashHex([]byte(d.query.Encode())))
	}
	return all, nil
}

func canonicalPath(path string) string {
	return strings.TrimSuffix(escapeSegments("/"+strings.TrimPrefix(path, "/")), "/") + "/"
}

// amazonPath is the path as it was sent, encoded once more.
func amazonPath(u *url.URL) string { return cmp.Or(escapeSegments(u.EscapedPath()), "/") }

func escapeSegments(path string) string { return strings.ReplaceAll(escape(path), "%2F", "/") }

func canonicalQuery(query url.Values) string {
	for _, values := range query {
		slices.Sort(values)
	}
	return strings.ReplaceAll(query.Encode(), "+", "%20")
}

// quirkyQuery has the first value of each key only, and sorts the encoded keys without regard to case.
func quirkyQuery(query url.Values) string {
	keys := slices.SortedFunc(maps.Keys(query), func(a, b string) int {
		a, b = escape(a), escape(b)
		return cmp.Or(strings.Compare(strings.ToLower(a), strings.ToLower(b)), strings.Compare(a, b))
	})
	for i, k := range keys {
		keys[i] = escape(k) + "=" + escape(query.Get(k))
	}
	return strings.Join(keys, "&")
}

// canonicalHeaders returns the signed headers, one per line. The final newline makes the canonical request's empty line.
func canonicalHeaders(r *http.Request, host string, signed []string, collapse bool) (string, error) {
	var s strings.Builder
	for _, name := range signed {
		values := r.Header.Values(name)
		if name == hostHeader {
			values = []string{host}
		}
		// Clients disagree on a repeated header's canonical form, and the service could read another value than the signed one.
		if len(values) != 1 {
			return "", fmt.Errorf("signed header %.64q occurs %d times, want 1", name, len(values))
		}
		value := values[0]
		if collapse {
			value = collapseSpace(value)
		}
		s.WriteString(name + ":" + strings.TrimSpace(value) + "\n")
	}
	return s.String(), nil
}

// collapseSpace replaces each run of white space by one space.
func collapseSpace(s string) string {
	if !strings.ContainsAny(s, " \t\n\f\r") {
		return s
	}
	return strings.Join(strings.FieldsFunc(s, func(c rune) bool { return strings.ContainsRune(" \t\n\f\r", c) }), " ")
}

// payloadHash returns the body's hash, or the client's declaration. A declared hash must match the body, or an attacker who sees a signed
// request could add the header with the old hash and send another body.
func payloadHash(h http.Header, contentHeader string, body []byte) (string, error) {
	sum := hashHex(body)
	switch values := h.Values(contentHeader); {
	case len(values) == 0:
		return sum, nil
	case len(values) > 1:
		return "", errors.New("content hash occurs twice")
	case values[0] == unsignedPayload:
		return unsignedPayload, nil
	case values[0] == sum:
		return sum, nil
	}
	return "", errors.New("content hash differs from the body")
}

// escape percent-encodes everything but the unreserved characters of RFC 3986.
func escape(s string) string { return strings.ReplaceAll(url.QueryEscape(s), "+", "%20") }

// selectingHeaders choose the action of a request or its object. Every signing scheme must cover those that are present.
var selectingHeaders = []string{"x-amz-target", "x-subject-token"}

// checkCoverage rejects a signature that omits a part which selects the operation. Only Signature Version 4 must cover the host, which the
// official DMS SDKs do not sign. The scope's service is not checked: Perl's SQS client signs for "s3" on unknown hosts.
func (a authorization) checkCoverage(h http.Header) error {
	for _, name := range selectingHeaders {
		if len(h.Values(name)) > 0 && !slices.Contains(a.headers, name) {
			return fmt.Errorf("header %s is not signed", name)
		}
	}
	if a.form.amazon && !slices.Contains(a.headers, hostHeader) {
		return errors.New("header host is not signed")
	}
	if a.form.amazon && BodyUnsigned(h) {
		return errors.New("the body is not signed")
	}
	return nil
}

// BodyUnsigned reports whether a request declares UNSIGNED-PAYLOAD. A Verifier accepts that in the DMS signing schemes, so the
// caller must reject it wherever the body selects the action or its object.
func BodyUnsigned(h http.Header) bool {
	return h.Get(form{}.contentHeader()) == unsignedPayload || h.Get(form{amazon: true}.contentHeader()) == unsignedPayload
}
