// Package token seals the service's own bearer tokens. A client gets such a token in exchange for a
// token of an identity provider, or for an access key. The token names the caller and has all that
// a node needs to know, so every node can open it without contacting others. Package keystore knows
// whether a token or its access key was revoked.
//
// A token is for one project, or for none. A token for no project lists the projects for which it
// can be exchanged, and permits nothing else.
//
// It has the form "dmst1." and base64url without padding of
//
//	key id (1 byte) | nonce (24) | XChaCha20-Poly1305 of the claims as JSON
//
// The prefix and the key id are the associated data.
//
// The session token of temporary AWS credentials has the same form with the prefix "dmss1.". It also
// contains their secret, and is not a bearer token.
package token
