// Package errcode defines the errors that callers of the service can see. It is below all layers, so each can return them.
package errcode
