// Package natsjwt signs NATS tokens with a chosen issue time, which package jwt always takes from the clock.
// nats-server treats the issue time of an account's token as its version.
package natsjwt

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/nats-io/nkeys"
)

// Reissue returns the token with another issue time, in Unix seconds, and another ID. All other claims stay.
func Reissue(token string, signing nkeys.KeyPair, issued int64, id string) (string, error) {
	parts := strings.Split(token, ".") // header, claims, signature
	if len(parts) != 3 {
		return "", errors.New("reissue token: malformed JWT")
	}
	text, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err != nil {
		return "", fmt.Errorf("reissue token: %w", err)
	}
	var claims map[string]any
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber() // account limits can exceed the precision of float64
	if err := d.Decode(&claims); err != nil {
		return "", fmt.Errorf("reissue token: %w", err)
	}
	claims["iat"], claims["jti"] = issued, id
	if text, err = json.Marshal(claims); err != nil {
		return "", fmt.Errorf("reissue token: %w", err)
	}
	signed := parts[0] + "." + base64.RawURLEncoding.EncodeToString(text)
	signature, err := signing.Sign([]byte(signed))
	if err != nil {
		return "", fmt.Errorf("reissue token: %w", err)
	}
	return signed + "." + base64.RawURLEncoding.EncodeToString(signature), nil
}
