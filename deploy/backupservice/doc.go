// Package backupservice is the server side of dms backup and dms restore.
package backupservice
