package accesskey

import (
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"time"
)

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
