package oidc

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rsa"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	gooidc "github.com/coreos/go-oidc/v3/oidc"
	jose "github.com/go-jose/go-jose/v4"
)

const maxKeys = 1024 // of one provider

// keyName names one key of a provider. It consists of the provider's name for the key, its algorithm and the hash of the key.
type keyName string

// providerKey is a key that can verify tokens or, with unusable, only the ID of one that cannot.
type providerKey struct {
	jose.JSONWebKey
	name     keyName
	print    string // hash of the key
	unusable error
}

// CheckKeys returns an error unless the text is a JSON Web Key Set with a usable public key.
func CheckKeys(text []byte) error {
	_, err := readKeys(text)
	return err
}

// readKeys reads a key set. Keys that cannot be used, for example those for encryption, come last and have no key material.
func readKeys(body []byte) ([]providerKey, error) {
	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if err := json.Unmarshal(body, &set); err != nil {
		return nil, fmt.Errorf("keys: %w", err)
	}
	if len(set.Keys) > maxKeys {
		return nil, fmt.Errorf("keys: there are %d, more than %d", len(set.Keys), maxKeys)
	}
	var keys, skipped []providerKey
	seen := make(map[keyName]bool)
	for _, raw := range set.Keys {
		var key jose.JSONWebKey
		if err := json.Unmarshal(raw, &key); err != nil || !usable(key) {
			skipped = append(skipped, unusableKey(raw, key, err))
			continue
		}
		sum, err := key.Thumbprint(crypto.SHA256)
		if err != nil {
			continue
		}
		name := keyName(fmt.Sprintf("%q %q %x", key.KeyID, key.Algorithm, sum))
		if !seen[name] {
			keys = append(keys, providerKey{JSONWebKey: key, name: name, print: string(sum)})
		}
		seen[name] = true
	}
	if len(keys) == 0 {
		err := fmt.Errorf("keys: none of %d is usable: expected a public RSA (2048 to 8192 bits), EC or Ed25519 signing key", len(set.Keys))
		for _, key := range skipped[:min(len(skipped), 3)] {
			err = fmt.Errorf("%w; %w", err, key.unusable)
		}
		return nil, err
	}
	return append(keys, skipped...), nil
}

// unusableKey explains why a key is skipped. key and parseErr are the results of parsing raw.
func unusableKey(raw []byte, key jose.JSONWebKey, parseErr error) providerKey {
	var fields map[string]any
	_ = json.Unmarshal(raw, &fields) // parseErr has the error
	reason := `"kty" or "crv" is not supported`
	switch public, isRSA := key.Key.(*rsa.PublicKey); {
	case parseErr != nil:
		reason = fmt.Sprintf("%.200s", strings.TrimPrefix(parseErr.Error(), "go-jose/go-jose: "))
	case key.Use != "" && key.Use != "sig":
		reason = `"use" is not "sig"`
	case !key.IsPublic():
		reason = `"d" or "k" makes it a private key`
	case isRSA:
		reason = fmt.Sprintf(`"n" must have 2048 to 8192 bits and has %d; "e" must be 3 to 2^31-1 and is %d`, public.N.BitLen(), public.E)
	}
	for _, name := range []string{"n", "e", "x", "y"} {
		value, _ := fields[name].(string)
		if _, err := base64.RawURLEncoding.DecodeString(value); err != nil {
			reason = fmt.Sprintf("%q is not base64url without padding", name)
			break
		}
	}
	id, _ := fields["kid"].(string)
	return providerKey{JSONWebKey: jose.JSONWebKey{KeyID: id}, unusable: fmt.Errorf("key %.64q is unusable: %s", id, reason)}
}

func usable(key jose.JSONWebKey) bool {
	if key.Use != "" && key.Use != "sig" {
		return false
	}
	switch k := key.Key.(type) {
	case *rsa.PublicKey:
		// A large exponent would make each verification slow.
		return k.N.BitLen() >= 2048 && k.N.BitLen() <= 8192 && k.E >= 3 && k.E <= 1<<31-1
	case *ecdsa.PublicKey:
		return curveAlgorithm(k.Curve) != ""
	case ed25519.PublicKey:
		return len(k) == ed25519.PublicKeySize
	}
	return false
}

// curveAlgorithm returns the only algorithm for a curve (RFC 7518, section 3.4), or "".
func curveAlgorithm(curve elliptic.Curve) string {
	switch curve {
	case elliptic.P256():
		return gooidc.ES256
	case elliptic.P384():
		return gooidc.ES384
	case elliptic.P521():
		return gooidc.ES512
	}
	return ""
}

func fits(key jose.JSONWebKey, algorithm string) bool {
	if key.Algorithm != "" && key.Algorithm != algorithm {
		return false
	}
	switch k := key.Key.(type) {
	case *rsa.PublicKey:
		return slices.Contains([]string{gooidc.RS256, gooidc.RS384, gooidc.RS512, gooidc.PS256, gooidc.PS384, gooidc.PS512}, algorithm)
	case *ecdsa.PublicKey:
		return algorithm == curveAlgorithm(k.Curve)
	case ed25519.PublicKey:
		return algorithm == gooidc.EdDSA
	}
	return false
}

// choose returns the key that the header names, or the only key if it names none. An ambiguous name rejects the token.
func choose(keys []providerKey, h header) (providerKey, error) {
	var skipped []providerKey
	if i := slices.IndexFunc(keys, func(key providerKey) bool { return key.unusable != nil }); i >= 0 {
		keys, skipped = keys[:i], keys[i:]
	}
	if h.KeyID == "" {
		if len(keys) == 1 && fits(keys[0].JSONWebKey, h.Algorithm) {
			return keys[0], nil
		}
		return providerKey{}, errors.New("the token has no kid, and there is not exactly one signing key")
	}
	var found providerKey
	for _, key := range keys {
		if key.KeyID != h.KeyID || !fits(key.JSONWebKey, h.Algorithm) {
			continue
		}
		if found.print != "" && found.print != key.print {
			return providerKey{}, errors.New("the kid matches more than one signing key")
		}
		found = key
	}
	if found.print == "" {
		if i := slices.IndexFunc(skipped, func(key providerKey) bool { return key.KeyID == h.KeyID }); i >= 0 {
			return providerKey{}, skipped[i].unusable
		}
		return providerKey{}, errors.New("the key is unknown: the provider has no signing key with the token's kid and algorithm")
	}
	return found, nil
}
