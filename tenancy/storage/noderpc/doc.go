// Package noderpc sends typed requests to all nodes of a cluster and collects their responses.
package noderpc
