package config

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"dms/tenancy/auth/oidc"
	"dms/tenancy/base/textfile"
)

const (
	maxTokenFile = 64 << 10
	maxJWKSFile  = 1 << 20
)

// ReadToken reads a file with one bearer token. Unlike ReadSecret, it accepts any file mode, because Kubernetes mounts
// service account tokens with mode 0644. Its errors never quote the file.
func ReadToken(path string) (string, error) {
	data, err := ReadBounded(path, maxTokenFile)
	if err != nil {
		return "", err
	}
	token, err := ParseToken(data)
	if err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	return token, nil
}

// ParseToken returns the token in the contents of a token file.
func ParseToken(data []byte) (string, error) {
	text, err := textfile.Read(bytes.NewReader(data), int64(len(data)))
	if err != nil {
		return "", err
	}
	token := string(text)
	switch {
	case strings.ContainsAny(token, "\r\n"):
		return "", errors.New("the file has several lines; it must contain only the token, on one line")
	case strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`"',;{`, r) }):
		return "", errors.New(`the file must contain only the token, without "Bearer", quotes, spaces or JSON`)
	}
	return token, nil
}

// ReadJWKS reads a JSON Web Key Set, and checks that it has a usable public key.
func ReadJWKS(path string) ([]byte, error) {
	data, err := ReadBounded(path, maxJWKSFile)
	if err != nil {
		return nil, err
	}
	text, err := textfile.Read(bytes.NewReader(data), maxJWKSFile)
	if err == nil {
		err = checkJWKS(text)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return text, nil
}

func checkJWKS(text []byte) error {
	const expected = `expected a JSON Web Key Set, {"keys": [...]}, as served at the provider's jwks_uri`
	if bytes.HasPrefix(bytes.TrimSpace(text), []byte("-----BEGIN")) {
		return errors.New("PEM is not supported: " + expected)
	}
	var set struct{ Keys []json.RawMessage }
	err := json.Unmarshal(text, &set)
	if e, ok := errors.AsType[*json.SyntaxError](err); ok {
		return fmt.Errorf("line %d: %w: %s", 1+bytes.Count(text[:max(e.Offset-1, 0)], []byte("\n")), err, expected)
	}
	if err != nil || len(set.Keys) == 0 {
		return errors.New("no keys: " + expected)
	}
	return oidc.CheckKeys(text)
}
