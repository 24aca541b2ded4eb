package rest

import (
	"bytes"
	"testing"

	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

func TestTheResponseToASendIsTheEncodingOfItsResult(t *testing.T) {
	stored, rejected := domain.Sent{ID: "a"}, domain.Sent{Err: &errcode.Error{Code: errcode.MessageTooBig}}
	for _, sent := range [][]domain.Sent{nil, {stored}, {stored, stored, stored}, {stored, rejected}} {
		for _, ids := range []bool{false, true} {
			if got, want := encodeSendResult(sent, ids), unescapedJSON(newSendResult(sent, ids)); !bytes.Equal(got, want) {
				t.Errorf("got %s, want %s", got, want)
			}
		}
	}
}

func TestTheUsualResponseToASendAllocatesOnce(t *testing.T) {
	sent := make([]domain.Sent, domain.MaxBulkSend)
	if n := testing.AllocsPerRun(100, func() { encodeSendResult(sent, false) }); n > 1 {
		t.Errorf("%v allocations, want 1", n)
	}
}
