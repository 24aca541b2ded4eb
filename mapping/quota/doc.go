// Package quota enforces the two storage limits: a project's quota (Project) and a queue's max_bytes (Queue).
//
// Both follow one rule: cached knowledge may admit a write or delay it, and only a measurement rejects one. What to do with a write is a
// pure function of a snapshot, in decide.go. The other files gather the snapshot and carry the decision out. See DESIGN.md.
package quota
