package scrub

import (
	"bytes"
	"encoding/binary"
)

// endOfHeaders is the empty line behind them.
var endOfHeaders = []byte("\r\n\r\n")

// wrongHeaderLength returns where a record has the length of its headers, and what that should be, if it is another. It is the one
// field that the checksum does not cover: the server keeps such a record, and cannot read it, or reads another payload.
// Source: nats-server v2.15.3, server/filestore.go, msgFromBufEx.
func (r record) wrongHeaderLength() (at int, right uint32, wrong bool) {
	if r.gone || binary.LittleEndian.Uint32(r.same)&withHeaders == 0 {
		return 0, 0, false
	}
	at = headLength + int(binary.LittleEndian.Uint16(r.same[20:]))
	length, content := int(binary.LittleEndian.Uint32(r.same[at:])), r.same[at+4:]
	if length <= len(content) && bytes.HasSuffix(content[:length], endOfHeaders) {
		return 0, 0, false
	}
	headers, _, found := bytes.Cut(content, endOfHeaders)
	return at, uint32(len(headers) + len(endOfHeaders)), found
}
