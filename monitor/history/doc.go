// Package history keeps samples for hours and days, and returns the metrics of a time range. It stores
// bytes through an interface.
package history
