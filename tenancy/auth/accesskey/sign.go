package accesskey

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
)

// Sign sets X-Sdk-Date and Authorization like the official SDKs. It signs the host, the date and any headers for content type, project,
// action, subject token and body hash. Other headers may still change. The body must be sent byte for byte.
func Sign(r *http.Request, body []byte, id string, secret Secret, at time.Time) error {
	f, _ := formOf(sdkAlgorithm, "Access")
	return signAs(f, r, body, id, secret, "", at)
}

// SignAmazon signs a request like clients of Amazon SQS.
func SignAmazon(r *http.Request, body []byte, id string, secret Secret, region, service string, at time.Time) error {
	f, _ := formOf(amazonAlgorithm, "Credential")
	return signAs(f, r, body, id, secret, strings.Join([]string{at.UTC().Format(dateLayout[:len("20060102")]), region, service, f.end}, "/"), at)
}

// signAs signs in any form. The scope follows the key id in scoped forms.
func signAs(f form, r *http.Request, body []byte, id string, secret Secret, scope string, at time.Time) error {
	date := at.UTC().Format(dateLayout)
	r.Header.Set(f.dateHeader(), date)
	r.Host = cmp.Or(r.Host, r.URL.Host)
	signed := []string{"host", f.dateHeader()}
	for _, name := range []string{"content-type", "x-project-id", "x-amz-target", "x-subject-token", strings.ToLower(f.contentHeader())} {
		if len(r.Header.Values(name)) > 0 {
			signed = append(signed, name)
		}
	}
	slices.Sort(signed)
	d, err := newDraft(r, nil, signed, f)
	if err != nil {
		return fmt.Errorf("sign request: %w", err)
	}
	all, err := d.canonicals(body)
	if err != nil {
		return fmt.Errorf("sign request: %w", err)
	}
	credential := id
	if f.scoped {
		credential += "/" + scope
	}
	r.Header.Set("Authorization", fmt.Sprintf("%s %s=%s, SignedHeaders=%s, Signature=%s",
		f.algorithm, f.parameter, credential, strings.Join(signed, ";"), f.signWithKey(f.key(id, secret, scope), scope, date, all[0])))
	return nil
}
