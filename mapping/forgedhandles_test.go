package mapping

import (
	"crypto/rand"
	"encoding/base64"
	"testing"
	"time"

	"dms/mapping/domain"
	"dms/mapping/schema"
	"dms/mapping/store"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/seal"

	"github.com/google/go-cmp/cmp"
)

// TestTenThousandForgedHandlesHaveNoEffect acknowledges with many kinds of invalid receipt handles, and then with the
// valid one.
func TestTenThousandForgedHandlesHaveNoEffect(t *testing.T) {
	t.Parallel()
	const forgeries = 10_000
	modes(t, func(t *testing.T, mode domain.Mode) {
		f := newFixture(t, domain.NewQueue{Mode: mode, MaxConsumeCount: 5})
		other := newFixture(t, domain.NewQueue{Mode: mode, MaxConsumeCount: 5})
		sibling, siblings := newQueue(t, f.b, f.p, domain.NewQueue{Name: "sibling", Mode: mode})
		for _, q := range []struct {
			b   *Broker
			ref domain.QueueRef
		}{{f.b, f.queue}, {other.b, other.queue}, {f.b, sibling}} {
			send(t, q.b, q.ref, "m1", "m2")
		}
		good := receiveExactly(t, f.b, f.group, 2)
		before := counters(t, f.b, f.group)
		try := func(h domain.Handle, want errcode.Code) {
			t.Helper()
			for _, success := range []bool{true, false} {
				_, err := f.b.Acknowledge(t.Context(), f.group, domain.Live, []domain.Ack{{Handle: h, Success: success}})
				if !store.Has(err, want) {
					t.Fatalf("acknowledging %q, success %t, answers %v, want %s", h, success, err, want)
				}
			}
		}

		foreign := receiveExactly(t, other.b, other.group, 2)
		try(foreign[0].Handle, errcode.HandleInvalid)
		of := receiveExactly(t, f.b, siblings, 2)
		try(of[0].Handle, errcode.HandleOfOther)
		sealed, err := base64.RawURLEncoding.DecodeString(string(good[0].Handle))
		if err != nil {
			t.Fatal(err)
		}
		n := 0
		for bit := range 8 * len(sealed) {
			sealed[bit/8] ^= 1 << (bit % 8)
			try(domain.Handle(base64.RawURLEncoding.EncodeToString(sealed)), errcode.HandleInvalid)
			sealed[bit/8] ^= 1 << (bit % 8)
			n++
		}
		for cut := range good[0].Handle {
			try(good[0].Handle[:cut], errcode.HandleInvalid)
			try(good[0].Handle[cut+1:], errcode.HandleInvalid)
			n += 2
		}
		random := make([]byte, len(sealed))
		for ; n < forgeries; n++ {
			rand.Read(random)
			random[0], random[1] = sealed[0], sealed[1] // keep a valid version and key ID
			try(domain.Handle(base64.RawURLEncoding.EncodeToString(random)), errcode.HandleInvalid)
		}
		open, err := f.b.sealer.For(f.p.ID).Open(good[0].Handle)
		if err != nil {
			t.Fatal(err)
		}
		expired := open
		expired.Deadline = time.Now().Add(-time.Millisecond)
		try(f.b.sealer.For(f.p.ID).Seal(expired), errcode.HandleInvalid)
		kind := open
		kind.Kind = domain.Dead
		try(f.b.sealer.For(f.p.ID).Seal(kind), errcode.HandleOfOtherKind)
		rotated, err := seal.New([]seal.Key{{ID: 1, Secret: [32]byte{9}}})
		if err != nil {
			t.Fatal(err)
		}
		try(schema.Sealer{Sealer: rotated}.For(f.p.ID).Seal(open), errcode.HandleInvalid)

		if d := cmp.Diff(before, counters(t, f.b, f.group)); d != "" {
			t.Errorf("counters after the forgeries (-want +got):\n%s", d)
		}
		// One invalid receipt handle fails the whole call.
		mixed := append(acks(good), domain.Ack{Handle: foreign[1].Handle, Success: true})
		_, err = f.b.Acknowledge(t.Context(), f.group, domain.Live, mixed)
		wantCode(t, err, errcode.HandleInvalid)
		if d := cmp.Diff(before, counters(t, f.b, f.group)); d != "" {
			t.Errorf("counters after a mixed call (-want +got):\n%s", d)
		}
		acknowledge(t, f.b, f.group, domain.Live, acks(good), 2)
	})
}
