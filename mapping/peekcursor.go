package mapping

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"fmt"

	"dms/mapping/dms"
)

// The cursor of a peek is a sequence in the stream, so it stays good when messages come or expire. It has a checksum of the
// request, so that it cannot be used with another one.
//
//	version 1 | sum 8 | sequence 8
//
// base64url without padding. It holds nothing secret and gives access to nothing.
const (
	peekCursorVersion = 1
	peekCursorSize    = 1 + 8 + 8
)

func peekCursor(p dms.Peek, place uint64) string {
	b := make([]byte, 0, peekCursorSize)
	b = append(b, peekCursorVersion)
	b = append(b, peekSum(p)...)
	b = binary.BigEndian.AppendUint64(b, place)
	return base64.RawURLEncoding.EncodeToString(b)
}

func parsePeekCursor(p dms.Peek) (uint64, error) {
	b, err := base64.RawURLEncoding.Strict().DecodeString(p.Cursor)
	if err != nil || len(b) != peekCursorSize || b[0] != peekCursorVersion {
		return 0, dms.Errorf(dms.BadParameters, "invalid cursor: use the next value of the previous page")
	}
	if string(b[1:9]) != string(peekSum(p)) {
		return 0, dms.Errorf(dms.BadParameters, "cursor belongs to another request: repeat the parameters of the previous page")
	}
	return binary.BigEndian.Uint64(b[9:]), nil
}

// peekSum is over everything but the size of the page.
func peekSum(p dms.Peek) []byte {
	p.Cursor, p.Limit = "", 0
	sum := sha256.New()
	// Times are compared as instants, and everything else as it stands.
	fmt.Fprintln(sum, p.FromTime.UnixNano())
	p.FromTime = p.FromTime.UTC().Truncate(0)
	if err := json.NewEncoder(sum).Encode(p); err != nil {
		panic("mapping: a request of our own cannot be encoded: " + err.Error())
	}
	return sum.Sum(nil)[:8]
}
