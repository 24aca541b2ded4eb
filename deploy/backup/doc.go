// Package backup copies a running service into a directory or S3, and restores projects from there. DESIGN.md describes the format.
package backup
