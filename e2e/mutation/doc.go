// Package mutation shows that the tests in GUARANTEES.md can fail. It plants a fault in the product for each guarantee, and
// requires a test of that guarantee to report it. All faults are in one overlay, so each package is compiled once.
//
// To run the faults of one test, and see its output:
//
//	go test -tags soak -v -timeout 30m -run TestEveryFaultIsCaught/TestRestore .
package mutation
