// Package panics confines a panic to the work of one project. Such work fails over, so a panic that ended the process would end
// one node after the other.
//
// Recover only where the work releases its locks and slots with defer, and where its state is discarded afterwards.
package panics
