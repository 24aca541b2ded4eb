// Package idle holds the polls that wait for a hibernated queue to resume.
package idle
