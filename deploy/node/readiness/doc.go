// Package readiness tracks why a node cannot serve: lost storage, isolation from other nodes, or a long startup step.
package readiness
