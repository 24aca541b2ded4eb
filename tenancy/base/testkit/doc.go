// Package testkit has test helpers that several packages share: a fake clock, a log buffer,
// waiting for conditions, and speed bounds. It is for tests only.
package testkit
