// Package project is a node's access to one project: its queues, their metadata records and its quota usage. It stores
// messages and dead letters, and reads from another replica when a corrupt one is missing messages.
package project
