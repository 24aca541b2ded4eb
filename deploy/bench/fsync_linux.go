package main

import (
	"fmt"
	"runtime"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// notification is struct seccomp_notif; see seccomp_unotify(2).
type notification struct {
	id   uint64
	_    [24]byte // thread, flags, system call, architecture and instruction pointer
	args [6]uint64
}

// response is struct seccomp_notif_resp.
type response struct {
	id    uint64
	_     [12]byte // return value and error
	flags uint32
}

// superviseFsyncs makes the kernel suspend each fsync and fdatasync of this process. The call proceeds after the delay that
// observe returns, so the data still reaches the disk. It needs no privileges.
func superviseFsyncs(observe func(fd int) time.Duration) error {
	listener, err := installFilter()
	if err != nil {
		return err
	}
	go func() {
		for {
			var n notification
			if !notifyIoctl(listener, unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&n)) {
				continue
			}
			proceed := func() {
				r := response{id: n.id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
				notifyIoctl(listener, unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&r))
			}
			if delay := observe(int(n.args[0])); delay > 0 {
				time.AfterFunc(delay, proceed)
			} else {
				proceed()
			}
		}
	}()
	return nil
}

// installFilter installs the seccomp filter in all threads, and returns the descriptor that receives its notifications.
func installFilter() (listener uintptr, err error) {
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
		return 0, fmt.Errorf("set no_new_privs: %w", err)
	}
	// Without WAIT_KILLABLE_RECV, a signal would restart a delayed fsync, which would then be counted and delayed twice.
	const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV |
		unix.SECCOMP_FILTER_FLAG_TSYNC | unix.SECCOMP_FILTER_FLAG_TSYNC_ESRCH
	listener, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return 0, fmt.Errorf("install the filter: %w", errno)
	}
	return listener, nil
}

// notifyIoctl receives or answers a notification. It returns false if the suspended call was interrupted. Other errors
// panic, because every fsync would hang from then on.
func notifyIoctl(listener, request uintptr, arg unsafe.Pointer) bool {
	for {
		switch _, _, errno := unix.Syscall(unix.SYS_IOCTL, listener, request, uintptr(arg)); errno {
		case 0:
			return true
		case unix.ENOENT:
			return false
		case unix.EINTR:
		default:
			panic(fmt.Errorf("supervise fsyncs: %w", errno))
		}
	}
}
