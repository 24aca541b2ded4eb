// Package store is a node's access to one project (a tenant): its queues, their metadata records and its quota usage. It
// stores messages and dead letters, and reads from another replica when a corrupt replica is missing messages.
package store
