// Package cores counts the CPU cores that this process can really use. GOMAXPROCS can be higher: a node raises it, because threads
// that wait for the disk hold a processor.
package cores
