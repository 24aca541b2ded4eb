// Package deploy embeds the shipped files that the binary needs: the changelog, which gives its version, and the runbook.
package deploy
