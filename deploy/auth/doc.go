// Package auth verifies and issues all credentials of a node, and decides which callers can provision a project.
package auth
