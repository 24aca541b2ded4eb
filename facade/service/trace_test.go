package service

import (
	"net/http"
	"testing"

	"dms/mapping/domain"
)

func TestOnlyAValidSampledTraceIsKept(t *testing.T) {
	const ids = "0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331"
	for parent, kept := range map[string]bool{
		"00-" + ids + "-01": true, "00-" + ids + "-03": true, "00-" + ids + "-00": false, "00-" + ids + "-01\n": false, "ff-" + ids + "-01": false,
		"00-00000000000000000000000000000000-b7ad6b7169203331-01": false, "00-0af7651916cd43dd8448eb211c80319c-0000000000000000-01": false,
	} {
		messages := make([]domain.Message, 2)
		if keepTrace(http.Header{"Traceparent": {parent}}, messages); (messages[1].Trace == parent) != kept {
			t.Errorf("%q: got %q", parent, messages[1].Trace)
		}
	}
}
