package main

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"net/http"
)

// transport keeps a connection for each worker.
var transport = &http.Transport{MaxIdleConnsPerHost: 512, DisableCompression: true}

// A caller makes the requests of one worker, without retries. It shares the CPU with the nodes, so it reuses its buffer.
type caller struct {
	ctx      context.Context
	base     string
	header   http.Header
	sign     func(r *http.Request, body []byte) error // nil if the header has the credential
	response bytes.Buffer
}

// call fails unless the request succeeds. The response is valid until the next call.
func (c *caller) call(method, path string, body []byte) ([]byte, error) {
	req, err := http.NewRequestWithContext(c.ctx, method, c.base+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	if req.Header = c.header; c.sign != nil {
		req.Header = c.header.Clone()
		if err := c.sign(req, body); err != nil {
			return nil, err
		}
	}
	res, err := transport.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	c.response.Reset()
	if _, err = c.response.ReadFrom(res.Body); err == nil && res.StatusCode/100 != 2 {
		err = fmt.Errorf("%s %s: %d %.600s", method, path, res.StatusCode, c.response.Bytes())
	}
	return c.response.Bytes(), err
}

// stringFields yields the values of the fields with a name in compact JSON, without copying. They must be strings without escapes.
func stringFields(text []byte, name string) iter.Seq[[]byte] {
	start := []byte(name + `":"`)
	return func(yield func([]byte) bool) {
		for rest := text; ; {
			// Skipping from quote to quote passes long values at the speed of IndexByte.
			quote := bytes.IndexByte(rest, '"')
			if quote < 0 {
				return
			}
			var found bool
			if rest, found = bytes.CutPrefix(rest[quote+1:], start); found {
				var value []byte
				if value, rest, _ = bytes.Cut(rest, []byte{'"'}); !yield(value) {
					return
				}
			}
		}
	}
}

// checkBodies passes the fields with a name to check, and fails unless there is one for each receipt handle.
func checkBodies(response []byte, name string, handles int, check checkBody) error {
	bodies := 0
	for body := range stringFields(response, name) {
		if err := check(body); err != nil {
			return err
		}
		bodies++
	}
	if bodies != handles {
		return fmt.Errorf("a response has %d bodies and %d receipt handles", bodies, handles)
	}
	return nil
}

// closeList replaces the comma after the last element of a JSON array, and closes the object around the array.
func closeList(request []byte) []byte { return append(request[:len(request)-1], "]}"...) }
