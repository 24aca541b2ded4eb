// Package alarm decides when a queue metric breaches a threshold and a notification is due. It has the
// rules and their states, and does no I/O: package leader evaluates, stores and notifies.
package alarm
