package groupstate

import "testing"

func TestActivityReportsTheOldestDeliveries(t *testing.T) {
	s := New(false)
	for seq := range uint64(3) {
		s.Read(seq+1, 0, true, 0)
	}
	s.Lease(0, 1, 1000, 9000, []uint64{1, 2})
	s.Lease(0, 2, 2000, 9000, []uint64{3})
	expect := func(after string, held, unattended int64) {
		t.Helper()
		var a Activity
		if s.AddActivity(&a, 3000, 0); a.HeldSince != held || a.UnattendedSince != unattended {
			t.Errorf("after %s: held since %d and unattended since %d, want %d and %d", after, a.HeldSince, a.UnattendedSince, held, unattended)
		}
	}
	s.Extend(1, 1, 20_000)
	expect("one extension in a batch of two", 1000, 1000)
	s.Settle(1, 2)
	expect("the acknowledgement of the other message", 1000, 2000)
	s.Settle(1, 1)
	s.Settle(2, 3)
	expect("all acknowledgements", 0, 0)
}
