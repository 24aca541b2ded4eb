package webhook

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// setAckTimeout fails the connection if sent data stays unacknowledged for d, as it does once a NAT or firewall has dropped the
// connection's state. If the option cannot be set, the request's timeout still applies.
func setAckTimeout(conn net.Conn, d time.Duration) {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return
	}
	if raw, err := tcp.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(d.Milliseconds()))
		})
	}
}
