package backup

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
)

// addPart stores a part and appends it to its stream. It must not keep data.
type addPart func(ctx context.Context, s *Stream, p Part, data []byte) error

// receivedFrame is a frame with its part, or the error that ends the response.
type receivedFrame struct {
	frame
	data []byte
	err  error
}

// readFrames applies a node's response to the streams of p, and returns its last frame. It reads one frame ahead, so the node does
// not wait while a part is encrypted and stored. The caller must close the response, which ends that read.
func readFrames(ctx context.Context, response io.Reader, p *Project, add addPart) (frame, error) {
	received, done := make(chan receivedFrame), make(chan struct{})
	defer close(done)
	go receiveFrames(bufio.NewReaderSize(response, 1<<16), received, done)
	for {
		f := <-received
		if f.err != nil || f.End != nil {
			return f.frame, f.err
		}
		p.fingerprint = "" // the streams no longer match it
		s := p.stream(f.Stream)
		if f.Restart {
			*s = Stream{Config: s.Config}
		} else if err := add(ctx, s, Part{Size: f.Size, Sum: f.Sum, Last: f.Last, Stored: f.Stored}, f.data); err != nil {
			return f.frame, fmt.Errorf("%w: %w", errStore, err)
		}
	}
}

// receiveFrames alternates between two buffers. The channel is unbuffered, so its reader has finished with one when it takes the other.
func receiveFrames(body *bufio.Reader, received chan<- receivedFrame, done <-chan struct{}) {
	var buffers [2][]byte
	for i := 0; ; i = 1 - i {
		f, err := readFrame(body, &buffers[i])
		select {
		case received <- receivedFrame{f, buffers[i], err}:
		case <-done:
			return
		}
		if err != nil || f.End != nil {
			return
		}
	}
}

// readFrame reads the next frame, and its part into a buffer that it resizes.
func readFrame(body *bufio.Reader, part *[]byte) (f frame, _ error) {
	line, err := body.ReadBytes('\n')
	if err != nil {
		return f, noEnd(err)
	}
	if err := json.Unmarshal(line, &f); err != nil {
		return f, err
	}
	switch {
	case f.Error != "":
		return f, fmt.Errorf("%w: %s", errNodeFailed, f.Error)
	case f.End != nil, f.Restart:
		return f, nil
	case f.Size < 1 || f.Size > maxFrame:
		return f, fmt.Errorf("invalid part size %d", f.Size)
	}
	*part = slices.Grow((*part)[:0], int(f.Size))[:f.Size]
	if _, err := io.ReadFull(body, *part); err != nil {
		return f, noEnd(err)
	}
	if sum(*part) != f.Sum {
		return f, errors.New("checksum mismatch in data received from the node")
	}
	return f, nil
}
