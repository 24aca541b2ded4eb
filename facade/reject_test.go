package facade_test

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"dms/facade"
)

func TestClientThatSendsItsBodyFirstGetsTheError(t *testing.T) {
	api := serve(t, &fake{}, nil).server
	starting := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { facade.Unavailable(w, r, "starting") }))
	defer starting.Close()
	for name, c := range map[string]struct {
		server      *httptest.Server
		path, token string
		want        int
	}{
		"bad request":  {api, queuePath + "/messages", "manager", 400},
		"no token":     {api, queuePath + "/messages", "", 401},
		"no signature": {api, "/", "", 403},
		"no route":     {api, base + "/unknown", "manager", 404},
		"wrong method": {api, queuePath, "manager", 405},
		"starting":     {starting, queuePath + "/messages", "manager", 503},
	} {
		for variant, size := range map[string]int{"large": 50 << 20, "small with Connection: close": 200 << 10} {
			t.Run(name+", "+variant, func(t *testing.T) {
				conn, err := net.Dial("tcp", c.server.Listener.Addr().String())
				if err != nil {
					t.Fatal(err)
				}
				defer conn.Close()
				r := httptest.NewRequest("POST", c.path, bytes.NewReader(make([]byte, size)))
				r.Header.Set("X-Auth-Token", c.token)
				r.Close = variant != "large"
				if err := r.Write(conn); err != nil {
					t.Fatal(err)
				}
				reader := bufio.NewReader(conn)
				response, err := http.ReadResponse(reader, r)
				if err != nil {
					t.Fatal(err)
				}
				defer response.Body.Close()
				if response.StatusCode != c.want || response.ContentLength <= 0 {
					t.Errorf("got %s with %d bytes, want %d with a body", response.Status, response.ContentLength, c.want)
				}
				if r.Close {
					if _, err := io.Copy(io.Discard, reader); err != nil {
						t.Errorf("the server did not close the connection cleanly: %v", err)
					}
				}
			})
		}
	}
}
