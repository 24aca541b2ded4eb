// Package decode parses JSON request bodies and URL queries, and reports invalid input with the API's error codes.
package decode
