// Package repo checks the repository: import rules, the package map, documents, examples and pinned versions. It has only tests.
package repo
