// Package seccomp observes and delays fsync calls, for benchmarks and tests. A filter suspends the calling thread and notifies
// this process, which lets the call continue later, so the data still reaches the disk. It works with any program, needs no
// privileges, and slows no other system call. It needs Linux 5.19. Source: seccomp_unotify(2).
package seccomp
