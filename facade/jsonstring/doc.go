// Package jsonstring scans, encodes and decodes JSON strings without reflection. Message bodies pass through it several times,
// so it skips ordinary characters eight at a time. Its results equal those of encoding/json.
package jsonstring
