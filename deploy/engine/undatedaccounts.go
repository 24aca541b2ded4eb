package engine

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/nats-io/nkeys"
)

// signUndated signs the token of an account again, without its date. So all members make the same
// token, and it is older than any other. Members that start at different seconds would otherwise
// take over each other's tokens, and change accounts that are in use.
// Source: nats-server v2.15.3, server/dirstore.go, saveIfNewer.
func signUndated(token string, signing nkeys.KeyPair) (string, error) {
	parts := strings.Split(token, ".") // header, claims, signature
	if len(parts) != 3 {
		return "", errors.New("re-sign account: malformed JWT")
	}
	text, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err != nil {
		return "", fmt.Errorf("re-sign account: %w", err)
	}
	var claims map[string]any
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber() // limits are large
	if err := d.Decode(&claims); err != nil {
		return "", fmt.Errorf("re-sign account: %w", err)
	}
	claims["iat"], claims["jti"] = 1, claims["sub"]
	if text, err = json.Marshal(claims); err != nil {
		return "", fmt.Errorf("re-sign account: %w", err)
	}
	signed := parts[0] + "." + base64.RawURLEncoding.EncodeToString(text)
	signature, err := signing.Sign([]byte(signed))
	if err != nil {
		return "", fmt.Errorf("re-sign account: %w", err)
	}
	return signed + "." + base64.RawURLEncoding.EncodeToString(signature), nil
}
