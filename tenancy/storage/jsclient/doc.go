// Package jsclient is the JetStream client of the service: it reads and writes the streams of one
// account. It retries a request until the leader of the stream responds.
package jsclient
