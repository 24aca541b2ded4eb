package engine

import (
	"bufio"
	"fmt"
	"net"
	"sync"
	"testing"
)

// overtakingServer answers its first handshakes with a ping instead of a pong.
type overtakingServer struct {
	overtaken int
	serving   sync.WaitGroup
}

func (s *overtakingServer) InProcessConn() (net.Conn, error) {
	client, server := net.Pipe()
	response := "PONG"
	if s.overtaken > 0 {
		s.overtaken--
		response = "PING"
	}
	s.serving.Go(func() {
		defer server.Close()
		fmt.Fprint(server, "INFO {}\r\n")
		for lines := bufio.NewScanner(server); lines.Scan(); {
			if lines.Text() == "PING" {
				fmt.Fprint(server, response, "\r\n")
			}
		}
	})
	return client, nil
}

func TestAHandshakeThatAPingOvertakesIsRepeated(t *testing.T) {
	for overtaken, connects := range map[int]bool{handshakeAttempts - 1: true, handshakeAttempts: false} {
		server := &overtakingServer{overtaken: overtaken}
		conn, err := dial(server, nil)
		if (err == nil) != connects {
			t.Errorf("after %d overtaken handshakes: %v", overtaken, err)
		}
		conn.Close()
		server.serving.Wait()
	}
}
