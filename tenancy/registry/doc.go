// Package registry keeps the list of projects: their names, limits and switches. The list is a
// replicated bucket in the service's own account. Each node mirrors it in memory, so it can admit a
// known project without I/O. The caller of Open defines how a project's storage is created and
// removed.
//
// Nodes agree on the records only, and change them by compare-and-set. Creating and removing
// storage can be repeated. The record holds the remaining step:
//
//	no applied limits            the storage must be created
//	applied limits not as wanted the storage must get new limits; the old ones count until then
//	deleting                     the storage must be removed, and then the record
//
// The registry tries this again until it is done. A record that it cannot read can only be deleted.
// The project of such a record cannot be used; all others can.
//
// Reads are served by the leader of the bucket's stream, because the other replicas can be
// behind.
package registry
