package browse

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"

	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

// A peek cursor holds a stream sequence, so it stays valid as messages arrive and expire. A checksum binds it to its
// request. The format, with sizes in bytes:
//
//	version 1 | checksum 8 | sequence 8
//
// The encoding is unpadded base64url. A cursor contains nothing secret and grants no access.
const (
	peekCursorVersion = 1
	peekCursorSize    = 1 + 8 + 8
)

func peekCursor(p domain.Peek, place uint64) string {
	b := make([]byte, 0, peekCursorSize)
	b = append(b, peekCursorVersion)
	b = append(b, peekSum(p)...)
	b = binary.BigEndian.AppendUint64(b, place)
	return base64.RawURLEncoding.EncodeToString(b)
}

func parsePeekCursor(p domain.Peek) (uint64, error) {
	b, err := base64.RawURLEncoding.Strict().DecodeString(p.Cursor)
	if err != nil || len(b) != peekCursorSize || b[0] != peekCursorVersion {
		return 0, errcode.Errorf(errcode.BadParameters, "invalid cursor: use the next value of the previous page")
	}
	if string(b[1:9]) != string(peekSum(p)) {
		return 0, errcode.Errorf(errcode.BadParameters, "cursor belongs to another request: repeat the parameters of the previous page")
	}
	return binary.BigEndian.Uint64(b[9:]), nil
}

// peekSum returns a checksum of all request parameters except the cursor and the page size.
func peekSum(p domain.Peek) []byte {
	p.Cursor, p.Limit = "", 0
	sum := sha256.New()
	// Normalize the time, so that its zone does not affect the checksum.
	fmt.Fprintln(sum, p.FromTime.UnixNano())
	p.FromTime = p.FromTime.UTC().Truncate(0)
	if err := json.NewEncoder(sum).Encode(p); err != nil {
		panic("browse: a request of our own cannot be encoded: " + err.Error())
	}
	return sum.Sum(nil)[:8]
}
