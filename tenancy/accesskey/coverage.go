package accesskey

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
)

// selectingHeaders choose the action of a request or its object. Every signing scheme must cover those that are present.
var selectingHeaders = []string{"x-amz-target", "x-subject-token"}

// checkCoverage rejects a signature that leaves out a part of the request which selects what is done.
//
// The host is required only in Signature Version 4, because the official DMS SDKs do not sign it. The service in the scope is
// not checked, because Perl's SQS client signs for "s3" on hosts that it does not know.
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
