// Package nodetest runs full nodes in one process for tests, with one set of keys and the same components as "dms serve".
package nodetest
