//go:build !linux

package webhook

import (
	"net"
	"time"
)

// setAckTimeout needs TCP_USER_TIMEOUT. Without it, a silently dropped connection fails at the request's timeout.
func setAckTimeout(net.Conn, time.Duration) {}
