// Package siteloss destroys a cluster that "dms backup --follow" protects, and recovers it with the commands of the manual.
package siteloss
