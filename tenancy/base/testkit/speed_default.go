//go:build !perf

package testkit

const enforceSpeed = false
