package slowdisk

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"sync/atomic"
	"time"
	"unsafe"

	"dms/e2e"

	"golang.org/x/sys/unix"
)

// Disk delays each fsync of the processes that it launched. The zero value adds no delay.
//
// A seccomp filter suspends the calling thread and notifies this process, which lets the call continue after the delay.
// This works with any build, needs no privileges, and slows no other system call. Concurrent calls wait concurrently, as
// on a network volume. It needs Linux 5.19. Source: seccomp_unotify(2).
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
		var listener *os.File
		if listener, err = interceptFsync(); err != nil {
			err = fmt.Errorf("install a seccomp filter for fsync, which needs Linux 5.19: %w", err)
			return
		}
		if p, err = e2e.Launch(cmd, log); err != nil {
			listener.Close()
			return
		}
		go d.serve(listener)
		go func() {
			<-p.Exited()
			listener.Close()
		}()
	}()
	<-done
	return p, err
}

// interceptFsync installs the filter on the calling thread, and returns the file that receives its notifications.
func interceptFsync() (*os.File, error) {
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the system call
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_FSYNC, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_USER_NOTIF},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return nil, err
	}
	// Without WAIT_KILLABLE_RECV, each signal of the Go runtime would restart the delay.
	const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	fd, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return nil, errno
	}
	if err := unix.SetNonblock(int(fd), true); err != nil { // so that the runtime's poller watches it
		return nil, errors.Join(err, unix.Close(int(fd)))
	}
	return os.NewFile(fd, "seccomp listener"), nil
}

// notification and response are seccomp_notif and seccomp_notif_resp of linux/seccomp.h.
type (
	notification struct {
		id uint64
		_  [72]byte
	}
	response struct {
		id    uint64
		_     int64
		_     int32
		flags uint32
	}
)

// serve responds to notifications until the listener is closed. An ioctl fails only if the calling thread was interrupted
// or killed, and then nothing waits for a response.
func (d *Disk) serve(listener *os.File) {
	conn, err := listener.SyscallConn()
	if err != nil {
		return
	}
	_ = conn.Read(func(fd uintptr) (done bool) {
		for pending(fd) {
			var n notification
			if _, _, errno := unix.Syscall(unix.SYS_IOCTL, fd, unix.SECCOMP_IOCTL_NOTIF_RECV, uintptr(unsafe.Pointer(&n))); errno != 0 {
				continue
			}
			if delay := d.Delay(); delay == 0 {
				n.resume(fd)
			} else {
				time.AfterFunc(delay, func() { _ = conn.Control(n.resume) })
			}
		}
		return false
	})
}

// resume lets the suspended call continue.
func (n notification) resume(listener uintptr) {
	r := response{id: n.id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
	for errno := unix.EINTR; errno == unix.EINTR; {
		_, _, errno = unix.Syscall(unix.SYS_IOCTL, listener, unix.SECCOMP_IOCTL_NOTIF_SEND, uintptr(unsafe.Pointer(&r)))
	}
}

// pending reports whether a notification is waiting. Receiving one blocks otherwise, even in non-blocking mode.
func pending(fd uintptr) bool {
	for {
		fds := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
		// The kernel reports POLLERR if a signal interrupts its wait for the filter's lock.
		if _, err := unix.Poll(fds, 0); !errors.Is(err, unix.EINTR) && fds[0].Revents&unix.POLLERR == 0 {
			return fds[0].Revents&unix.POLLIN != 0
		}
	}
}
