package accesskey

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Real clients need a tenth of these limits.
const (
	maxAuthorization = 4 << 10
	maxSignedHeaders = 64
)

const (
	lowerHex = "0123456789abcdef"
	// tokenLetters are those of a header name (RFC 9110) in lower case.
	tokenLetters = "abcdefghijklmnopqrstuvwxyz0123456789!#$%&'*+-.^_`|~"
)

type authorization struct {
	form      form
	keyID     string
	scope     string   // credential without the key id; empty in the access form
	date      string   // first part of the scope, yyyymmdd
	headers   []string // names of the signed headers: lower case, sorted
	signature string   // 64 lower-case hexadecimal digits
}

// parseAuthorization reads the Authorization header "<algorithm> <credential>=..., SignedHeaders=a;b, Signature=<hex>".
func parseAuthorization(s string) (authorization, error) {
	if len(s) > maxAuthorization {
		return authorization{}, fmt.Errorf("authorization has %d bytes, more than %d", len(s), maxAuthorization)
	}
	algorithm, rest, ok := strings.Cut(s, " ")
	if !ok {
		return authorization{}, errors.New("authorization has no parameters")
	}
	params := strings.Split(rest, ",")
	if len(params) != 3 {
		return authorization{}, fmt.Errorf("authorization has %d parameters, want 3", len(params))
	}
	name, credential, ok := strings.Cut(strings.Trim(params[0], " "), "=")
	if !ok {
		return authorization{}, errors.New("authorization has no credential")
	}
	a := authorization{}
	if a.form, ok = formOf(algorithm, name); !ok {
		return authorization{}, fmt.Errorf("unsupported signing scheme %.32q with %.32q", algorithm, name)
	}
	if err := a.readCredential(credential); err != nil {
		return authorization{}, err
	}
	headers, ok := strings.CutPrefix(strings.Trim(params[1], " "), "SignedHeaders=")
	if !ok {
		return authorization{}, errors.New("authorization has no signed headers")
	}
	if err := a.readHeaders(headers); err != nil {
		return authorization{}, err
	}
	if !slices.Contains(a.headers, a.form.dateHeader()) {
		return authorization{}, errors.New("the date is not signed")
	}
	signature, ok := strings.CutPrefix(strings.Trim(params[2], " "), "Signature=")
	if !ok {
		return authorization{}, errors.New("authorization has no signature")
	}
	return a, a.readSignature(signature)
}

func (a *authorization) readSignature(s string) error {
	if len(s) != 64 || strings.Trim(s, lowerHex) != "" {
		return errors.New("signature is not 64 lower-case hexadecimal digits")
	}
	a.signature = s
	return nil
}

// readCredential reads "<key id>" or "<key id>/<date>/<region>/<service>[/<end>]". Several clients leave region and service empty.
func (a *authorization) readCredential(s string) error {
	id, scope, scoped := strings.Cut(s, "/")
	if !isKeyID(id) {
		return errors.New("access key id is malformed")
	}
	if scoped != a.form.scoped {
		return errors.New("credential has the wrong number of parts")
	}
	a.keyID, a.scope = id, scope
	if !scoped {
		return nil
	}
	parts := strings.Split(scope, "/")
	if a.form.end != "" {
		if len(parts) != 4 || parts[3] != a.form.end {
			return fmt.Errorf("credential does not end in %s", a.form.end)
		}
	} else if len(parts) != 3 {
		return errors.New("credential has the wrong number of parts")
	}
	if strings.Trim(strings.Join(parts[:3], ""), wordLetters) != "" {
		return errors.New("credential contains an invalid character")
	}
	a.date = parts[0]
	return nil
}

// readHeaders reads the names of the signed headers. They must be sorted, so that none occurs twice.
func (a *authorization) readHeaders(s string) error {
	a.headers = strings.Split(s, ";")
	if len(a.headers) > maxSignedHeaders {
		return fmt.Errorf("%d headers are signed, more than %d", len(a.headers), maxSignedHeaders)
	}
	for i, h := range a.headers {
		if h == "" || strings.Trim(h, tokenLetters) != "" {
			return errors.New("name of a signed header is not a lower-case header name")
		}
		if i > 0 && a.headers[i-1] >= h {
			return errors.New("signed headers are not sorted or occur twice")
		}
	}
	return nil
}

// The parameters of a presigned URL, which has a signature of Amazon's form in place of the header.
const (
	presignedAlgorithm  = "X-Amz-Algorithm"
	presignedCredential = "X-Amz-Credential"
	presignedDate       = "X-Amz-Date"
	presignedExpires    = "X-Amz-Expires"
	presignedHeaders    = "X-Amz-SignedHeaders"
	presignedSignature  = "X-Amz-Signature"
	// longestPresigned is for how long a URL can be presigned.
	longestPresigned = 7 * 24 * time.Hour
)

// parsePresigned reads the signature of a presigned URL, when it was signed, and for how long.
func parsePresigned(query url.Values) (a authorization, date string, lasts time.Duration, err error) {
	for _, name := range []string{presignedAlgorithm, presignedCredential, presignedDate, presignedExpires, presignedHeaders, presignedSignature} {
		if len(query[name]) != 1 {
			return a, "", 0, fmt.Errorf("parameter %s occurs %d times, want 1", name, len(query[name]))
		}
	}
	var ok bool
	if a.form, ok = formOf(query.Get(presignedAlgorithm), "Credential"); !ok || !a.form.amazon {
		return a, "", 0, errors.New("presigned URLs require AWS4-HMAC-SHA256")
	}
	seconds, err := strconv.Atoi(query.Get(presignedExpires))
	if lasts = time.Duration(seconds) * time.Second; err != nil || seconds < 1 || seconds > int(longestPresigned/time.Second) {
		return a, "", 0, errors.New("X-Amz-Expires must be 1 to 604800 seconds")
	}
	if err := a.readCredential(query.Get(presignedCredential)); err != nil {
		return a, "", 0, err
	}
	if err := a.readHeaders(query.Get(presignedHeaders)); err != nil {
		return a, "", 0, err
	}
	return a, query.Get(presignedDate), lasts, a.readSignature(query.Get(presignedSignature))
}
