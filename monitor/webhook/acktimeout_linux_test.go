package webhook

import (
	"errors"
	"net"
	"testing"
	"time"

	"dms/mapping/domain"

	"golang.org/x/sys/unix"
)

func TestPushDetectsSilentlyDroppedConnections(t *testing.T) {
	t.Parallel()
	e := newPooledEndpoint(t, false, succeed)
	dropAll := unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}}
	for conn := range e.old {
		raw, err := conn.(*net.TCPConn).SyscallConn()
		if err != nil {
			t.Fatal(err)
		}
		closed := raw.Control(func(fd uintptr) {
			err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &dropAll)
		})
		if err = errors.Join(closed, err); err != nil {
			t.Fatal(err)
		}
	}
	if got := e.pusher.Push(t.Context(), domain.PushRequest{URL: e.URL, Timeout: 15 * time.Second}); got.Status != 200 || e.calls.Load() != 1 {
		t.Errorf("got %+v after %d requests on new connections", got, e.calls.Load())
	}
}
