package seccomp

import (
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// DelayFsyncs suspends each fsync and fdatasync for the time that delay returns for its file descriptor. Concurrent calls wait
// concurrently. It applies to all threads of this process, or else to the calling thread, which the caller must have locked
// for good. Child processes inherit it. It cannot be undone: after Close, the calls fail.
func DelayFsyncs(allThreads bool, delay func(fd int) time.Duration) (io.Closer, error) {
	listener, err := installFilter(allThreads)
	if err != nil {
		return nil, fmt.Errorf("install a seccomp filter for fsync, which needs Linux 5.19: %w", err)
	}
	go serve(listener, delay)
	return listener, nil
}

// installFilter returns the file that receives the filter's notifications.
func installFilter(allThreads bool) (*os.File, error) {
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the system call
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_FSYNC, Jt: 2},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_FDATASYNC, Jt: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_USER_NOTIF},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	runtime.LockOSThread() // no_new_privs belongs to a thread
	defer runtime.UnlockOSThread()
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return nil, err
	}
	// Without WAIT_KILLABLE_RECV, a signal would restart a delayed fsync, which would then be observed and delayed twice.
	var flags uintptr = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV
	if allThreads {
		flags |= unix.SECCOMP_FILTER_FLAG_TSYNC | unix.SECCOMP_FILTER_FLAG_TSYNC_ESRCH
	}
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
		id   uint64
		_    [24]byte // thread, flags, system call, architecture and instruction pointer
		args [6]uint64
	}
	response struct {
		id    uint64
		_     [12]byte // return value and error
		flags uint32
	}
)

// serve responds to notifications until the listener is closed. An ioctl fails only if the calling thread was interrupted
// or killed, and then nothing waits for a response.
func serve(listener *os.File, delay func(fd int) time.Duration) {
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
			if wait := delay(int(n.args[0])); wait == 0 {
				n.resume(fd)
			} else {
				time.AfterFunc(wait, func() { _ = conn.Control(n.resume) })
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
