// Package live reads a subject, such as a project, once for all clients that follow it, and gives
// each client the changes since its last request. Other packages decide what is read and how the
// changes are sent.
//
// A feed keeps the current items, and for each item the number of its last change. So a client
// that was disconnected for a while gets exactly what it has missed. There is no queue of events for each
// client, and so none that a slow client could make overflow.
package live
