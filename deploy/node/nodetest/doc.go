// Package nodetest runs three full nodes in one process for tests: each has its own
// embedded server, API and admin listener, and all share one set of keys. It adds no
// behaviour of its own: it starts the same components as "dms serve".
package nodetest
