package accesskey

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// amazonRequests were signed by botocore for this key.
func amazonRequests() (v func(testing.TB, time.Time) *Verifier, at time.Time, all map[string]func() (*http.Request, string)) {
	key := Key{ID: "DMSDEMOKEY1", Secret: "p2Qv8ZkYt0aWm4LxR7sDfG1hJ9cVbN3eUo6iTy5K", Project: project, Roles: testKeys()[0].Roles}
	v = func(t testing.TB, now time.Time) *Verifier {
		t.Helper()
		v, err := New([]Key{key}, func() time.Time { return now })
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
	const credential = "DMSDEMOKEY1/20260131/eu-west-1/sqs/aws4_request"
	return v, time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC), map[string]func() (*http.Request, string){
		"in the header": func() (*http.Request, string) {
			const body = `{"QueueNamePrefix":"a"}`
			r := httptest.NewRequest(http.MethodPost, "http://127.0.0.1:4566/", strings.NewReader(body))
			r.Header.Set("Content-Type", "application/x-amz-json-1.0")
			r.Header.Set("X-Amz-Date", "20260131T120000Z")
			r.Header.Set("X-Amz-Target", "AmazonSQS.ListQueues")
			r.Header.Set("Authorization", "AWS4-HMAC-SHA256 Credential="+credential+
				",SignedHeaders=content-type;host;x-amz-date;x-amz-target,Signature=60e8e264627f5ed0eff6e7ea417064fb2146ffea4f0e0ad987b57ab23d6361ea")
			return r, body
		},
		"in the URL": func() (*http.Request, string) {
			return httptest.NewRequest(http.MethodGet, "http://127.0.0.1:4566/123456789012/orders?Action=SendMessage&MessageBody=a%20b%2B%C5%BC"+
				"&X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential="+strings.ReplaceAll(credential, "/", "%2F")+
				"&X-Amz-Date=20260131T120000Z&X-Amz-Expires=60&X-Amz-SignedHeaders=host"+
				"&X-Amz-Signature=fbbf4ddadd009471a59c9b6f3de1be8714bb659a5981d86c6f8a3687150bdeeb", nil), ""
		},
	}
}

func TestSignaturesOfAmazonsClientsAreAccepted(t *testing.T) {
	verifier, at, all := amazonRequests()
	for name, request := range all {
		r, body := request()
		if _, err := verifier(t, at.Add(30*time.Second)).VerifySignature(r, []byte(body)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		r, body = request()
		r.URL.RawQuery += "&more=1"
		mustRefuse(t, verifier(t, at), r, []byte(body))
		r, body = request()
		r.Host = "127.0.0.1:4567"
		mustRefuse(t, verifier(t, at), r, []byte(body))
	}
}

func TestPresignedURLsEnd(t *testing.T) {
	verifier, at, all := amazonRequests()
	r, _ := all["in the URL"]()
	mustRefuse(t, verifier(t, at.Add(61*time.Second)), r, nil)
	r, _ = all["in the URL"]()
	r.URL.RawQuery = strings.Replace(r.URL.RawQuery, "Expires=60", "Expires=700000", 1)
	mustRefuse(t, verifier(t, at), r, nil)
}
