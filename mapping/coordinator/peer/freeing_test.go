package peer

import (
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dms/tenancy/base/errcode"
)

func TestAwaitRoomWaitsOnlyWhileStorageIsBeingFreed(t *testing.T) {
	t.Parallel()
	const never = time.Hour
	for name, c := range map[string]struct {
		announce          bool
		announceFor, room time.Duration
		want              time.Duration
	}{
		"a full project":       {room: never},
		"room appears":         {announce: true, room: time.Second, want: time.Second},
		"room at the deadline": {announce: true, room: freeingLag, want: freeingLag},
		"too little is freed":  {announce: true, room: never, want: freeingLag},
		"freeing continues":    {announce: true, announceFor: never, room: never, want: maxRoomWait},
	} {
		synctest.Test(t, func(t *testing.T) {
			var f Freeing
			f.Announce("another")
			began := time.Now()
			err := f.AwaitRoom(t.Context(), "p", func() error {
				if c.announce && time.Since(began) <= c.announceFor {
					f.Announce("p")
				}
				if time.Since(began) < c.room {
					return errQuota
				}
				return nil
			})
			if took := time.Since(began); took != c.want || errors.Is(err, errQuota) != (c.room == never) {
				t.Errorf("%s: %v after %v, want %v", name, err, took, c.want)
			}
		})
	}
}

func TestAwaitRoomNeverMakesAnEstimateFinal(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var f Freeing
		began := time.Now()
		err := f.AwaitRoom(t.Context(), "p", func() error { return errcode.ErrNoSpaceYet })
		if took := time.Since(began); took != maxRoomWait || !errors.Is(err, &errcode.Error{Code: errcode.Unavailable}) {
			t.Errorf("%v after %v", err, took)
		}
	})
}

func TestAwaitRoomLimitsTheWaitingRequests(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var f Freeing
		await := func() error { return f.AwaitRoom(t.Context(), "p", func() error { return errQuota }) }
		for range 2 { // the second round needs the slots of the first
			f.Announce("p")
			var waiting sync.WaitGroup
			for range maxRoomWaiters {
				waiting.Go(func() {
					if err := await(); !errors.Is(err, errQuota) {
						t.Errorf("a waiting request ends with %v", err)
					}
				})
			}
			synctest.Wait()
			if err := await(); !errors.Is(err, errcode.ErrNoSpaceYet) {
				t.Errorf("one more request gets %v", err)
			}
			waiting.Wait()
		}
	})
}
