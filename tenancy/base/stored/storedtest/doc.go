// Package storedtest tests types of stored records.
package storedtest
