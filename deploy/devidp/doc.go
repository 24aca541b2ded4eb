// Package devidp is an identity provider for development. With it, a new user can sign in to the
// console and call the API without any other setup. It speaks OpenID Connect through zitadel's
// package op. Its users are in memory.
//
// Never use it in production. Its passwords are public, it does not slow down guessing, and
// its signing key never changes. New therefore requires a flag that no configuration file can set.
package devidp
