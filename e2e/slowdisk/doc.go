// Package slowdisk delays every fsync of a real process, and tests clusters whose disks are slow or unequal.
package slowdisk
