package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"
)

// line is a connection of a client that does only what it must. The bench shares two cores with the
// service, and an ordinary client would take as much time as the server.
type line struct {
	conn    net.Conn
	in      *bufio.Reader
	prefix  string // path of the project
	out     []byte
	content []byte
}

func dial(ctx context.Context, base string) (*line, error) {
	address, prefix, _ := strings.Cut(strings.TrimPrefix(base, "http://"), "/")
	var d net.Dialer
	conn, err := d.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	return &line{conn: conn, in: bufio.NewReaderSize(conn, 32<<10), prefix: "/" + prefix}, nil
}

// lines opens n connections, spread over the API nodes. closeAll closes them.
func (s *service) lines(ctx context.Context, n int) (all []*line, closeAll func(), err error) {
	var bases []string
	for _, node := range s.nodes {
		bases = append(bases, node.base)
	}
	return dialAll(ctx, n, bases...)
}

// dialAll opens n connections to the URLs in turn. The paths of their requests are relative to those.
func dialAll(ctx context.Context, n int, bases ...string) (all []*line, closeAll func(), err error) {
	closeAll = func() {
		for _, l := range all {
			l.conn.Close() //nolint:errcheck // nothing is on it any more
		}
	}
	for i := range n {
		l, err := dial(ctx, bases[i%len(bases)])
		if err != nil {
			closeAll()
			return nil, nil, err
		}
		all = append(all, l)
	}
	return all, closeAll, nil
}

var errMalformed = errors.New("the answer is not HTTP")

// call does one request. The answer is valid until the next call.
func (l *line) call(method, path string, body []byte) ([]byte, error) {
	l.out = append(l.out[:0], method...)
	l.out = append(l.out, ' ')
	l.out = append(l.out, l.prefix...)
	l.out = append(l.out, path...)
	l.out = append(l.out, " HTTP/1.1\r\nHost: bench\r\nX-Auth-Token: bench\r\nContent-Length: "...)
	l.out = strconv.AppendInt(l.out, int64(len(body)), 10)
	l.out = append(l.out, "\r\n\r\n"...)
	return l.exchange(method+" "+path, append(l.out, body...))
}

// exchange sends a whole request, and returns the answer. what is for errors.
func (l *line) exchange(what string, request []byte) ([]byte, error) {
	if err := l.conn.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		return nil, err
	}
	if _, err := l.conn.Write(request); err != nil {
		return nil, err
	}
	status, length, err := l.head()
	if err != nil {
		return nil, err
	}
	l.content = slices.Grow(l.content[:0], length)[:length]
	if _, err := io.ReadFull(l.in, l.content); err != nil {
		return nil, err
	}
	if status >= 300 {
		return nil, fmt.Errorf("%s: %d %s", what, status, l.content)
	}
	return l.content, nil
}

// head reads the status line and the headers.
func (l *line) head() (status, length int, err error) {
	first, err := l.in.ReadSlice('\n')
	if err != nil {
		return 0, 0, err
	}
	if len(first) < len("HTTP/1.1 200") {
		return 0, 0, errMalformed
	}
	if status, err = strconv.Atoi(string(first[9:12])); err != nil {
		return 0, 0, errMalformed
	}
	length = -1
	for {
		header, err := l.in.ReadSlice('\n')
		if err != nil {
			return 0, 0, err
		}
		header = bytes.TrimRight(header, "\r\n")
		if len(header) == 0 {
			break
		}
		if value, ok := bytes.CutPrefix(header, []byte("Content-Length: ")); ok {
			if length, err = strconv.Atoi(string(value)); err != nil {
				return 0, 0, errMalformed
			}
		}
	}
	if length < 0 {
		return 0, 0, errMalformed
	}
	return status, length, nil
}
