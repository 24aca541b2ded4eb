package facade

import (
	"net/http"

	"dms/facade/apierror"
	"dms/facade/aws"
	"dms/facade/keystone"
	"dms/facade/middleware"
	"dms/facade/rest"
	"dms/tenancy/base/errcode"
)

// Published returns the HTTP status and the error code with which the API reports an error.
func Published(err error) (status int, code string) {
	row, _ := apierror.Lookup(err)
	return row.Status, row.Text()
}

// Unavailable responds with 503 and the message why, in place of an API that has not started or must not serve.
func Unavailable(w http.ResponseWriter, r *http.Request, why string) {
	Reject(w, r, errcode.Errorf(errcode.Unavailable, "%s", why))
}

// Reject writes an error in the format that the request's client expects. It is for requests that do not reach the API.
func Reject(w http.ResponseWriter, r *http.Request, err error) {
	var protocol middleware.Protocol = rest.Protocol{}
	switch {
	case aws.Matches(r):
		protocol = &aws.Protocol{}
	case keystone.Matches(r):
		protocol = keystone.Protocol{}
	}
	middleware.Reject(w, r, protocol, err)
}
