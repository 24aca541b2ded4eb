// Package keyring generates and reads the keys of one cluster: the operator that signs accounts, the master secret from which accounts are
// derived, the keys that seal receipt handles and tokens, and the certificate that nodes present to each other. It never prints a key.
package keyring
