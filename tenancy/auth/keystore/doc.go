// Package keystore keeps the access keys that users create, and the tokens that were revoked. They
// are records in a replicated bucket in the service's own account. Each node mirrors the bucket in
// memory, so it needs no I/O to check a credential. Package accesskey verifies signatures, and
// package token opens tokens.
//
// Nodes change a record by compare-and-set only, and read it from the leader. Each node polls the
// leader for changes once a second, so all nodes reject a revoked credential after about a second.
// If a caller presents a key or secret that a node does not know, the node polls at once. So a new
// key works on all nodes at once.
//
//	k.<key id>      an access key; its secrets are sealed with the cluster's keys
//	r.<token id>    a revoked token; the record expires after the token
//	u.<key id>      when a key was last used, to about ten minutes
//
// A deleted key leaves a tombstone that expires, too. If a node got no responses for so long that it may
// have missed tombstones, it reads everything again.
package keystore
