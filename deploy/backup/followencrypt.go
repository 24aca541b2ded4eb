package backup

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// A follower continues an unencrypted location, so that its copies never become stale. New parts are encrypted, compaction encrypts
// the old ones, and the sweep deletes their files.

// hasPlainData reports whether the manifest or any part of a follower's copy is unencrypted.
func (p *Project) hasPlainData() bool {
	return p.Manifest != nil && !p.Manifest.encrypted() || slices.ContainsFunc(p.Streams, func(s *Stream) bool {
		return slices.ContainsFunc(s.Parts, func(part Part) bool { return !part.encrypted() })
	})
}

// encryptKept encrypts the copies that no pass replaces, such as those of failing, deleted or deselected projects.
func (f *follower) encryptKept(ctx context.Context) {
	if !f.converting {
		return
	}
	deadline := time.Now().Add(f.interval / 4)
	f.converting = false
	for id, state := range f.projects {
		if state.good == nil || !state.good.hasPlainData() {
			continue
		}
		if state.runningFrom == 0 && time.Now().Before(deadline) {
			pass := f.newPass(state.good)
			err := pass.finish(ctx)
			if f.report(ctx, fmt.Sprintf("encryption of project %s", id), err); err == nil {
				state.good, state.next = pass.project, nil // next may still use the plain files
			} else if pass.corrupt != 0 {
				f.markLost(pass.corrupt)
			}
		}
		f.converting = f.converting || state.good.hasPlainData()
	}
	if !f.converting {
		f.Notify(fmt.Sprintf("all projects in %s are encrypted; the unencrypted files are deleted in about %s", f.to, max(f.sweeper.keep, keepUnused).Round(time.Minute)))
	}
}
