package engine

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"path/filepath"
	"regexp"
)

// cannotOpen matches the line that the server logs when it has met a damaged record while it recovered a stream. It runs on without
// that replica, and is never ready.
// Source: nats-server v2.15.3, server/jetstream_cluster.go, processClusterCreateStream; server/filestore.go, recoverPerMessageState.
var cannotOpen = regexp.MustCompile(`^Stream create failed for '(\w+) > ([\w-]+)': .*(malformed or corrupt message|corrupt state file)`)

// unopened is such a replica.
type unopened struct{ account, stream string }

// reopen runs the member anew for each of them, without the stream's index and after a search of all files. Then the server checks
// each record, as after a crash, and leaves out what is damaged. It tries once, since the member's other replicas work.
func (s *Supervisor) reopen(ctx context.Context, all <-chan unopened) {
	tried := make(map[unopened]bool)
	for {
		var r unopened
		select {
		case <-ctx.Done():
			return
		case r = <-all:
		}
		if tried[r] {
			continue
		}
		tried[r] = true
		s.log.LogAttrs(ctx, slog.LevelError, "cannot open a corrupt stream; checking its files and restarting the embedded server", slog.String("stream", r.stream))
		err := s.Work(ctx, func(store string) error {
			_, err := s.opts.moveDamaged(filepath.Join(store, "jetstream", r.account, "streams", r.stream, "msgs", "index.db"))
			if errors.Is(err, fs.ErrNotExist) {
				err = nil
			}
			return errors.Join(err, s.opts.wantSearch())
		})
		if err != nil && ctx.Err() == nil {
			s.log.LogAttrs(ctx, slog.LevelError, "failed to recover a corrupt stream; its replica stays offline", slog.String("stream", r.stream), slog.Any("err", err))
		}
	}
}
