package sqs

import (
	"crypto/md5" //nolint:gosec // clients compare it with their own
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"maps"
	"slices"
	"strings"
)

// base64Text is a blob, as it stands in XML.
type base64Text []byte

// MarshalText implements encoding.TextMarshaler.
func (b base64Text) MarshalText() ([]byte, error) {
	return base64.StdEncoding.AppendEncode(nil, b), nil
}

// BodyMD5 is the checksum of a message's body.
func BodyMD5(body string) string {
	h := md5.New()
	var chunk [512]byte // converting the body would copy it to the heap
	for body != "" {
		n := copy(chunk[:], body)
		h.Write(chunk[:n])
		body = body[n:]
	}
	return hex.EncodeToString(h.Sum(chunk[:0]))
}

// MD5 is the checksum of attributes, "" if there are none. Lengths are of bytes.
func (a MessageAttributes) MD5() string {
	if len(a) == 0 {
		return ""
	}
	h := md5.New()
	add := func(b []byte) {
		h.Write(binary.BigEndian.AppendUint32(nil, uint32(len(b))))
		h.Write(b)
	}
	for _, name := range slices.Sorted(maps.Keys(a)) {
		one := a[name]
		add([]byte(name))
		add([]byte(one.DataType))
		if strings.HasPrefix(one.DataType, "Binary") {
			h.Write([]byte{2})
			add(one.BinaryValue)
		} else {
			h.Write([]byte{1})
			add([]byte(one.text()))
		}
	}
	return hex.EncodeToString(h.Sum(nil))
}

func (a MessageAttribute) text() string {
	if a.StringValue == nil {
		return ""
	}
	return *a.StringValue
}
