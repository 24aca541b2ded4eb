//go:build !linux

package main

import "testing"

// testMessageTable needs a pseudo-terminal, which the tests open only on Linux.
func testMessageTable(*testing.T, string) {}

func testDeletionPrompt(*testing.T, string, []string) {}
