// Package snskey keeps the RSA key that signs the messages of SNS subscriptions over HTTP, and the certificates of all keys so far.
// They are one control record, which is created at first use and is not backed up.
package snskey
