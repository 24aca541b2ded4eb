package accesskey

import (
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"strings"
)

const (
	sdkAlgorithm     = "SDK-HMAC-SHA256"
	derivedAlgorithm = "V11-HMAC-SHA256"
	amazonAlgorithm  = "AWS4-HMAC-SHA256"
)

type form struct {
	algorithm string
	parameter string // name of the parameter with the key id
	scoped    bool   // the key id is followed by date, region and service
	end       string // last part of the scope, if it has a fixed one
	quirks    bool   // the canonical request has the special rules of the scoped form; see canonical.go
	amazon    bool   // the request has the headers and the path of Amazon's form
	key       func(id string, secret Secret, scope string) []byte
}

// dateHeader is the header with the date, in lower case.
func (f form) dateHeader() string {
	if f.amazon {
		return "x-amz-date"
	}
	return "x-sdk-date"
}

// contentHeader is the header in which a client may declare the hash of the body.
func (f form) contentHeader() string {
	if f.amazon {
		return "X-Amz-Content-Sha256"
	}
	return "X-Sdk-Content-Sha256"
}

// forms returns all ways to sign:
//
//	access   official SDKs and the published guide
//	scoped   clients that follow java-sdk-core 3.0.1; region and service are usually empty
//	derived  official SDKs with a derived predicate
//	amazon   clients of SQS (Signature Version 4)
func forms() [4]form {
	return [4]form{
		{algorithm: sdkAlgorithm, parameter: "Access", key: plainKey},
		{algorithm: sdkAlgorithm, parameter: "Credential", scoped: true, end: "sdk_request", quirks: true, key: chainedKey("SDK")},
		{algorithm: derivedAlgorithm, parameter: "Credential", scoped: true, key: derivedKey},
		{algorithm: amazonAlgorithm, parameter: "Credential", scoped: true, end: "aws4_request", amazon: true, key: chainedKey("AWS4")},
	}
}

func formOf(algorithm, parameter string) (form, bool) {
	for _, f := range forms() {
		if f.algorithm == algorithm && f.parameter == parameter {
			return f, true
		}
	}
	return form{}, false
}

// signWithKey returns the signature of a canonical request in hex. The key is from f.key.
func (f form) signWithKey(key []byte, scope, date, canonical string) string {
	head := f.algorithm + "\n" + date + "\n"
	if f.scoped {
		head += scope + "\n"
	}
	return hex.EncodeToString(mac(key, head+hashHex([]byte(canonical))))
}

func plainKey(_ string, secret Secret, _ string) []byte { return []byte(secret) }

// chainedKey hashes the secret with each part of the scope: date, region, service, end.
func chainedKey(prefix string) func(string, Secret, string) []byte {
	return func(_ string, secret Secret, scope string) []byte {
		key := []byte(prefix + string(secret))
		for _, part := range strings.Split(scope, "/") {
			key = mac(key, part)
		}
		return key
	}
}

// derivedKey returns the derived key as hexadecimal text, as the clients use it.
func derivedKey(id string, secret Secret, scope string) []byte {
	// The only possible error is a length that is too large.
	key, err := hkdf.Key(sha256.New, []byte(secret), []byte(id), scope, sha256.Size)
	if err != nil {
		return nil
	}
	return []byte(hex.EncodeToString(key))
}

func mac(key []byte, data string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(data))
	return h.Sum(nil)
}

func hashHex(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}
