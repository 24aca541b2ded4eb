// Package regex matches RE2 patterns under a domain.Meter. Package regexp can be neither stopped nor metered, and its worst case, the
// program size times the text length, is too far above the usual cost to charge in advance.
package regex
