// Package jsclient reads and writes the JetStream streams of one account. It retries requests until a stream's leader responds.
package jsclient
