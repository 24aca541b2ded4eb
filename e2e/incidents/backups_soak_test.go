//go:build soak

package incidents

import (
	"context"
	"sync"
	"testing"

	"dms/deploy/backup"
	"dms/deploy/backup/backupstore"
	"dms/tenancy"
)

// continuousBackup is a follower, which runs until it is stopped or the subtest ends.
type continuousBackup struct{ end func() }

// follow replaces the follower with one for some of the site's two projects.
func (b *continuousBackup) follow(projects ...int) func(*testing.T, *site) {
	return func(t *testing.T, s *site) {
		b.stop(t, s)
		client, err := backup.Reach(backup.Address{URL: s.url(0), KeysDir: s.Config(0).KeysDir})
		check(t, err)
		var ids []tenancy.ProjectID
		for _, i := range projects {
			ids = append(ids, s.AccessKey(i).Project)
		}
		to := backupstore.Dir(t.TempDir())
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() {
			if err := client.Follow(ctx, to, "test", ids, sampleEvery); err != nil {
				t.Errorf("the follower has exited: %v", err)
			}
		})
		b.end = func() {
			cancel()
			running.Wait()
		}
		t.Cleanup(b.end)
	}
}

func (b *continuousBackup) stop(*testing.T, *site) {
	if b.end != nil {
		b.end()
	}
}
