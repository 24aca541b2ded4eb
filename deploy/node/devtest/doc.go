// Package devtest runs the development service for tests.
package devtest
