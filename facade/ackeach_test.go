package facade_test

import (
	"context"
	"testing"

	"dms/mapping/domain"
	"dms/tenancy/base/errcode"

	"github.com/google/go-cmp/cmp"
)

func TestIndependentAcksHaveOneResultEach(t *testing.T) {
	f := populated()
	var got []any
	var failed error
	f.acknowledgeEach = func(_ context.Context, ref domain.GroupRef, k domain.Kind, acks []domain.Ack) ([]error, error) {
		got = append(got, ref, k, acks)
		return []error{nil, errcode.Errorf(errcode.HandleInvalid, "the handler has expired"), nil}, failed
	}
	s := serve(t, f, nil)
	const body = `{"independent":true,"message":[{"handler":"a"},{"handler":"b"},{"handler":"c","status":"fail"}]}`
	const want = `{"success":2,"fail":1,"results":[{"status":"success"},{"status":"fail","error_code":"DMS.10542209","error_msg":"the handler has expired"},{"status":"success"}]}`
	for path, kind := range map[string]domain.Kind{"/ack": domain.Live, "/deadletters/ack": domain.Dead} {
		got = nil
		if a := s.do("POST", groupPath+path, body); a.status != 200 || a.body != want {
			t.Errorf("%s: %d %s, want 200 %s", path, a.status, a.body, want)
		}
		asked := []any{aGroup(), kind, []domain.Ack{{Handle: "a", Success: true}, {Handle: "b", Success: true}, {Handle: "c"}}}
		if d := cmp.Diff(asked, got); d != "" {
			t.Errorf("%s is understood as (-want +got):\n%s", path, d)
		}
	}
	if a := s.do("POST", groupPath+"/ack", `{"independent":true,"message":[]}`); a.body != `{"success":0,"fail":0,"results":[]}` {
		t.Errorf("none: %s", a.body)
	}
	if a := s.do("POST", groupPath+"/ack", `{"independent":false,"message":[]}`); a.body != `{"success":0,"fail":0}` {
		t.Errorf("the first rule: %s", a.body)
	}
	failed = errcode.Errorf(errcode.Unavailable, "no leader")
	if a := s.do("POST", groupPath+"/ack", body); a.status != 503 {
		t.Errorf("nothing could be settled: %d %s", a.status, a.body)
	}
}
