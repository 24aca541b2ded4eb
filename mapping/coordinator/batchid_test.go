package coordinator

import (
	"bytes"
	"encoding/json"
	"testing"

	"dms/tenancy/storage/jsclient"
)

func TestBatchIDIsEncodedLikeAByteSlice(t *testing.T) {
	t.Parallel()
	random := NewBatchID().Bytes()
	for _, raw := range [][]byte{nil, {5}, random[:8], random[:], bytes.Repeat([]byte{0xfb}, 16), bytes.Repeat([]byte{0xff}, 16)} {
		want := jsclient.JSON(raw)
		var id BatchID
		if err := json.Unmarshal(want, &id); err != nil {
			t.Errorf("%s: %v", want, err)
		}
		if got := jsclient.JSON(id); !bytes.Equal(got, want) {
			t.Errorf("%s is encoded again as %s", want, got)
		}
		if len(raw) == 16 && id != BatchIDOf([16]byte(raw)) {
			t.Errorf("%s is decoded as %v", want, id)
		}
	}
}

func TestMalformedBatchIDIsRejected(t *testing.T) {
	t.Parallel()
	for _, text := range []string{`7`, `[1]`, `"not base64"`, string(jsclient.JSON(make([]byte, 17)))} {
		if err := json.Unmarshal([]byte(text), new(BatchID)); err == nil {
			t.Errorf("%s is accepted", text)
		}
	}
}
