// Package natspriv is the only place where DMS touches private state of nats-server.
//
// Fields are found by reflection and checked by name and type. No pointer to one leaves the package:
// each accessor takes the lock that the server takes, and documents what it reads and writes. If a
// field is missing, the accessor changes nothing and returns an error or false. A field whose meaning
// has changed goes unnoticed here, so the tests of package engine pin the server's source text.
//
// No accessor writes a term, a vote, a Raft log or a commit index. Do not add accessors.
package natspriv
