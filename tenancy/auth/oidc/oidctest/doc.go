// Package oidctest provides scriptable identity providers, tokens of
// every kind, and the corpus of bad ones. It is for tests; nothing else may import it.
package oidctest
