// Package restoreplan decides what an existing project keeps during a restore, and which quota a restored project gets.
//
// A project with the backup's ID may be the original, or a placeholder that a replacement cluster has created from its
// configuration. The original keeps its state; a placeholder takes the backup's. The audit trail tells them apart.
package restoreplan
