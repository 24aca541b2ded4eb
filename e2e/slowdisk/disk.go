package slowdisk

import (
	"io"
	"os/exec"
	"runtime"
	"sync/atomic"
	"time"

	"dms/e2e"
	"dms/e2e/seccomp"
)

// Disk delays each fsync of the processes that it launched. The zero value adds no delay.
// Concurrent calls wait concurrently, as on a network volume.
type Disk struct{ delay atomic.Int64 }

// SetDelay changes the delay, also for running processes.
func (d *Disk) SetDelay(delay time.Duration) { d.delay.Store(int64(delay)) }

// Delay returns the time that is added to each fsync.
func (d *Disk) Delay() time.Duration { return time.Duration(d.delay.Load()) }

// Launch is e2e.Launch for a process that uses this disk.
func (d *Disk) Launch(cmd *exec.Cmd, log io.Writer) (p *e2e.Process, err error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		// The child inherits this thread's filter. The thread stays locked, so no other goroutine ever runs on it.
		runtime.LockOSThread()
		var listener io.Closer
		if listener, err = seccomp.DelayFsyncs(false, func(int) time.Duration { return d.Delay() }); err != nil {
			return
		}
		if p, err = e2e.Launch(cmd, log); err != nil {
			listener.Close()
			return
		}
		go func() {
			<-p.Exited()
			listener.Close()
		}()
	}()
	<-done
	return p, err
}
