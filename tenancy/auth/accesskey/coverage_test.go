package accesskey

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// signedOver returns a POST without a body whose signature covers exactly the given headers.
func signedOver(t *testing.T, f form, header http.Header, covered ...string) *http.Request {
	t.Helper()
	key, date := testKeys()[1], noon.Format(dateLayout)
	r := httptest.NewRequest(http.MethodPost, "/", nil)
	r.Header = header
	r.Header.Set(f.dateHeader(), date)
	all, err := canonicals(r, nil, covered, f)
	if err != nil {
		t.Fatal(err)
	}
	credential, scope := key.ID, strings.TrimSuffix(date[:8]+"/us-east-1/s3/"+f.end, "/")
	if f.scoped {
		credential += "/" + scope
	}
	r.Header.Set("Authorization", fmt.Sprintf("%s %s=%s, SignedHeaders=%s, Signature=%s",
		f.algorithm, f.parameter, credential, strings.Join(covered, ";"), f.sign(key.ID, key.Secret, scope, date, all[0])))
	return r
}

func TestEverySchemeCoversActionAndObject(t *testing.T) {
	for _, f := range forms() {
		for name, add := range map[string]func(*http.Request){
			"target":        func(r *http.Request) { r.Header.Set("X-Amz-Target", "AmazonSQS.DeleteQueue") },
			"subject token": func(r *http.Request) { r.Header.Set("X-Subject-Token", "other") },
			"query": func(r *http.Request) {
				r.Header.Set(f.contentHeader(), hashHex(nil))
				r.URL.RawQuery = "Action=DeleteQueue"
			},
		} {
			t.Run(f.algorithm+" "+f.parameter+" "+name, func(t *testing.T) {
				r := signedOver(t, f, http.Header{}, "host", f.dateHeader())
				if _, err := verifier(t, noon).VerifySignature(r, nil); err != nil {
					t.Fatalf("unchanged request: %v", err)
				}
				add(r)
				mustRefuse(t, verifier(t, noon), r, nil)
			})
		}
	}
}

func TestSigV4CoversHostAndBody(t *testing.T) {
	f, _ := formOf(amazonAlgorithm, "Credential")
	mustRefuse(t, verifier(t, noon), signedOver(t, f, http.Header{}, "x-amz-date"), nil)
	unsigned := signedOver(t, f, http.Header{f.contentHeader(): {unsignedPayload}}, "host", "x-amz-date")
	mustRefuse(t, verifier(t, noon), unsigned, []byte("Action=DeleteQueue"))
}

func TestPresignedURLCannotSelectAnotherAction(t *testing.T) {
	verifier, at, all := amazonRequests()
	r, _ := all["in the URL"]()
	r.Header.Set("Content-Type", "application/x-amz-json-1.0")
	r.Header.Set("X-Amz-Target", "AmazonSQS.DeleteQueue")
	mustRefuse(t, verifier(t, at), r, nil)
}

func TestPresignedURLReportsItsExpiry(t *testing.T) {
	verifier, at, all := amazonRequests()
	r, _ := all["in the URL"]()
	_, err := verifier(t, at.Add(61*time.Second)).VerifySignature(r, nil)
	if want := "expired at 2026-01-31T12:01:00Z"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
