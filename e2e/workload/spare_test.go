package workload

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestAConnectionIsGivenUpUnlessItIsUsed(t *testing.T) {
	for _, used := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			defer near.Close()
			defer far.Close()
			c := newSpare(near, time.Now())
			go func() { // ends with the connection
				b := make([]byte, 1)
				if _, err := far.Read(b); err != nil {
					return
				}
				time.Sleep(10 * spareFor)
				_, _ = far.Write(b) // an answer that takes long
			}()
			if used {
				if _, err := c.Write([]byte{1}); err != nil {
					t.Fatal(err)
				}
			}
			begin := time.Now()
			_, err := c.Read(make([]byte, 1))
			if given := errors.Is(err, os.ErrDeadlineExceeded); given == used || !used && time.Since(begin) != spareFor {
				t.Errorf("used %v: reading ended after %v, %v", used, time.Since(begin), err)
			}
		})
	}
}

// lateReader is a connection whose reader runs late when its time is over.
type lateReader struct {
	net.Conn
	meanwhile func()
}

func (c lateReader) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		c.meanwhile()
	}
	return n, err
}

func TestARequestIsAnsweredOrNotWrittenWhenTheTimeOfItsConnectionEnds(t *testing.T) {
	for _, readerFirst := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			defer near.Close()
			go func() { _, _ = io.Copy(far, far) }() // ends with the connection
			var c *spare
			var notWritten error
			write := func() { _, notWritten = c.Write([]byte{1}) }
			meanwhile, then := write, func() {}
			if readerFirst {
				meanwhile, then = then, meanwhile
			}
			c = newSpare(lateReader{near, meanwhile}, time.Now())
			_, notAnswered := c.Read(make([]byte, 1))
			then()
			if (notWritten != nil) != readerFirst || (notAnswered != nil) != readerFirst {
				t.Errorf("the reader runs first: %t; write: %v; read: %v", readerFirst, notWritten, notAnswered)
			}
		})
	}
}

// tired is a connection on which nothing can be written from some time on.
type tired struct {
	net.Conn
	fails atomic.Bool
}

func (c *tired) Write(b []byte) (int, error) {
	if c.fails.Load() {
		return 0, syscall.EPIPE
	}
	return c.Conn.Write(b)
}

// A request that was not sent is sent on another connection. One that was, and has no
// answer, is for the history to know.
func TestOnlyWhatWasNotSentIsSentAgain(t *testing.T) {
	for _, sent := range []bool{false, true} {
		var arrived atomic.Int64
		server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			if arrived.Add(1) == 2 && sent {
				panic(http.ErrAbortHandler)
			}
		}))
		defer server.Close()
		w := worldAt(t, server.URL)
		var conn atomic.Pointer[tired] // the latest
		w.http.Transport.(*http.Transport).DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := dial(ctx, network, address)
			conn.Store(&tired{Conn: c})
			return conn.Load(), err
		}
		c := w.caller(&tenant{}, "c")
		r := request{method: http.MethodPost, key: "k", body: "{}", limit: time.Minute}
		if sent { // a poll, which the transport takes for harmless
			r = request{method: http.MethodGet, limit: time.Minute}
		}
		if first := c.do(t.Context(), 0, r); first.status != http.StatusOK {
			t.Fatalf("the first request: %+v", first)
		}
		conn.Load().fails.Store(!sent)
		want := http.StatusOK
		if sent {
			want = 0
		}
		if second := c.do(t.Context(), 0, r); second.status != want || arrived.Load() != 2 {
			t.Errorf("second request sent %t: status %d, want %d; %d requests arrived, want 2", sent, second.status, want, arrived.Load())
		}
	}
}
