// Package accesskey verifies requests that were signed with an access key. Clients of this API sign
// in three forms. The package does not store keys, and does not decide what their owners may do.
//
// All forms sign the same canonical request:
//
//	METHOD
//	path, each segment percent-encoded, always ending in "/"
//	query, sorted and percent-encoded, "k=" for an empty value
//	name:value of every signed header, one per line
//	(an empty line)
//	names of the signed headers, lower case, sorted, joined by ";"
//	SHA-256 of the body in hex, or the value of X-Sdk-Content-Sha256
//
// The forms differ in the string that is signed and in the key that signs it; see forms.
package accesskey
