package facade_test

import (
	"bufio"
	"bytes"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestClientThatSendsALargeBodyFirstGetsTheError(t *testing.T) {
	s := serve(t, &fake{}, nil)
	for name, c := range map[string]struct {
		path, token string
		want        int
	}{
		"too large":    {queuePath + "/messages", "manager", 400},
		"no token":     {queuePath + "/messages", "", 401},
		"no signature": {"/", "", 403},
	} {
		t.Run(name, func(t *testing.T) {
			conn, err := net.Dial("tcp", s.server.Listener.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			r := httptest.NewRequest("POST", c.path, bytes.NewReader(make([]byte, 50<<20)))
			r.Header.Set("X-Auth-Token", c.token)
			if err := r.Write(conn); err != nil {
				t.Fatal(err)
			}
			response, err := http.ReadResponse(bufio.NewReader(conn), r)
			if err != nil {
				t.Fatal(err)
			}
			defer response.Body.Close()
			if response.StatusCode != c.want || response.ContentLength <= 0 {
				t.Errorf("got %s with %d bytes, want %d with a body", response.Status, response.ContentLength, c.want)
			}
		})
	}
}
