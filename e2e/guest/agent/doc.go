// Command agent runs in the guest. It is the client of the scenarios, and the services that a node calls.
//
//	agent services DIR     serve S3, an identity provider and a webhook over TLS, with the certificate in DIR
//	agent load DIR URL...  send and consume until the process is killed, and record both in DIR
//	agent drain DIR URL... consume until every accepted message has been received
package main
