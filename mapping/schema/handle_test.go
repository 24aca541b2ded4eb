package schema

import (
	"encoding/base64"
	"errors"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
	"uuid"

	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/base/seal"
)

const (
	handleSize = 1 + seal.Overhead + receiptSize
	alphabet64 = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
)

func testSealer(t testing.TB, ids ...byte) Sealer {
	t.Helper()
	var keys []seal.Key
	for _, id := range ids {
		keys = append(keys, seal.Key{ID: id, Secret: [32]byte{id, 1, 2, 3}})
	}
	boxes, err := seal.New(keys)
	if err != nil {
		t.Fatal(err)
	}
	return Sealer{boxes}
}

func (s Sealer) seal(r Receipt) domain.Handle { return s.For(r.Ref.Project).Seal(r) }

func (s Sealer) open(p tenancy.ProjectID, h domain.Handle) (Receipt, error) { return s.For(p).Open(h) }

func sampleReceipt() Receipt {
	return Receipt{
		Ref: refOf(queueA, groupA), Kind: domain.Live,
		Batch: [16]byte{1, 2, 3}, Index: 2, Size: 10, Node: [8]byte{9, 8},
		Deliveries: 4, Seq: 1234567, ConsumerSeq: 7654321, Deadline: time.UnixMilli(1767225630000),
	}
}

func wantRejected(t *testing.T, s Sealer, p tenancy.ProjectID, h domain.Handle, what string) {
	t.Helper()
	if r, err := s.open(p, h); !errors.Is(err, errHandle) || r != (Receipt{}) {
		t.Errorf("%s: open(%q) = %+v, %v, want nothing and %v", what, h, r, err, errHandle)
	}
}

func TestTheHandlesOfOneRequestCanNameDifferentGroups(t *testing.T) {
	first, otherGroup, otherQueue, zeros := sampleReceipt(), sampleReceipt(), sampleReceipt(), sampleReceipt()
	otherGroup.Ref.Group, otherGroup.Gen = domain.GroupID("g-"+uuid.New().String()), 1
	otherQueue.Ref.Queue = domain.NewQueueID()
	zeros.Ref = refOf("00000000-0000-0000-0000-000000000000", "g-00000000-0000-0000-0000-000000000000")
	s, receipts := testSealer(t, 1), []Receipt{zeros, first, first, otherGroup, first, otherQueue, zeros}
	sealing, opening := s.For(first.Ref.Project), s.For(first.Ref.Project)
	var handles []domain.Handle
	for _, r := range receipts {
		handles = append(handles, sealing.Seal(r))
	}
	for i, want := range receipts {
		if got, err := opening.Open(handles[i]); err != nil || got != want {
			t.Errorf("handle %d opens as %+v, %v, want %+v", i, got, err, want)
		}
	}
}

func TestHandleRoundTrip(t *testing.T) {
	s := testSealer(t, 1)
	rnd := rand.New(rand.NewPCG(1, 2))
	receipts := []Receipt{
		sampleReceipt(),
		{Ref: refOf("00000000-0000-0000-0000-000000000000", "g-00000000-0000-0000-0000-000000000000"), Deadline: time.UnixMilli(0)},
		{
			Ref:  refOf("ffffffff-ffff-ffff-ffff-ffffffffffff", "g-ffffffff-ffff-ffff-ffff-ffffffffffff"),
			Kind: math.MaxUint8, Index: math.MaxUint8, Size: math.MaxUint8, Deliveries: math.MaxUint32,
			Seq: math.MaxUint64, ConsumerSeq: math.MaxUint64, Deadline: time.UnixMilli(math.MaxInt64),
		},
	}
	for range 200 {
		r := Receipt{
			Ref: refOf(domain.NewQueueID(), domain.NewGroupID()), Kind: domain.Kind(1 + rnd.IntN(2)),
			Batch: uuid.New(), Index: byte(rnd.IntN(10)), Size: byte(rnd.IntN(11)),
			Deliveries: rnd.Uint32(), Seq: rnd.Uint64(), ConsumerSeq: rnd.Uint64(), Deadline: time.UnixMilli(rnd.Int64N(1 << 42)),
		}
		for i := range r.Node {
			r.Node[i] = byte(rnd.Uint32())
		}
		receipts = append(receipts, r)
		r.Gen, r.origin = rnd.Uint32(), time.UnixMilli(1+rnd.Int64N(1<<42))
		receipts = append(receipts, r)
	}
	for _, want := range receipts {
		h := s.seal(want)
		got, err := s.open(want.Ref.Project, h)
		if err != nil || got != want {
			t.Errorf("sealed %+v, opened %+v, %v", want, got, err)
		}
		if strings.Trim(string(h), alphabet64) != "" {
			t.Errorf("handle %q is not base64url", h)
		}
	}
}

// version1Handle is sampleReceipt as a version 1 receipt handle. During an upgrade, nodes of two releases must decrypt each
// other's handles.
const version1Handle = "AQHtIgHY_l1bx71V-f1e8cm5M8IiPL86VJ_KUqa-uU7TOkEs_hVIZqk0-e4HuQUkL08dKlF4bvTtNkXQJS7lvDlUQLbm9UzglGuWNHfE_V52tUUTFTWlhnzoVI6mMPpx1fJqZny8tN6bCUaDp7k-8knVYkr8kzgoPFhEC9z-7xVK"

func TestVersion1HandleStillOpens(t *testing.T) {
	want := sampleReceipt()
	if got, err := testSealer(t, 1).open(want.Ref.Project, version1Handle); err != nil || got != want {
		t.Errorf("opened %+v, %v, want %+v", got, err, want)
	}
}

func TestHandleDeadlineHasMillisecondPrecision(t *testing.T) {
	s, r := testSealer(t, 1), sampleReceipt()
	r.Deadline = r.Deadline.Add(999 * time.Microsecond)
	got, err := s.open(r.Ref.Project, s.seal(r))
	if want := sampleReceipt().Deadline; err != nil || !got.Deadline.Equal(want) {
		t.Errorf("deadline is %v (%v), want %v, never a later one", got.Deadline, err, want)
	}
}

func TestHandlesOfOneDeliveryAreUnlinkable(t *testing.T) {
	s, r := testSealer(t, 1), sampleReceipt()
	a, b := string(s.seal(r)), string(s.seal(r))
	if a[4:] == b[4:] {
		t.Error("two handles are the same")
	}
}

func TestModifiedHandleIsRejected(t *testing.T) {
	s, r := testSealer(t, 1, 2), sampleReceipt()
	project, h := r.Ref.Project, string(s.seal(r))
	raw, err := handleEncoding.DecodeString(h)
	if err != nil || len(raw) != handleSize {
		t.Fatalf("handle has %d bytes (%v), want %d", len(raw), err, handleSize)
	}
	for bit := range 8 * len(raw) {
		raw[bit/8] ^= 1 << (bit % 8)
		wantRejected(t, s, project, domain.Handle(handleEncoding.EncodeToString(raw)), "flipped bit")
		raw[bit/8] ^= 1 << (bit % 8)
	}
	for i := range len(h) {
		for _, c := range []byte(alphabet64 + "=+/. ~\r\n\t\x00\xff") {
			if c != h[i] {
				wantRejected(t, s, project, domain.Handle(h[:i]+string(rune(c))+h[i+1:]), "changed character")
				wantRejected(t, s, project, domain.Handle(h[:i]+string([]byte{c})+h[i+1:]), "changed byte")
			}
		}
		wantRejected(t, s, project, domain.Handle(h[:i]), "truncated")
		wantRejected(t, s, project, domain.Handle(h[i+1:]), "beheaded")
		wantRejected(t, s, project, domain.Handle(h[:i]+h[i+1:]), "character left out")
		for _, more := range []string{"A", "=", "\n", "\r\n", " "} {
			wantRejected(t, s, project, domain.Handle(h[:i]+more+h[i:]), "longer")
		}
	}
}

func TestNonCanonicalHandleIsRejected(t *testing.T) {
	s, r := testSealer(t, 1), sampleReceipt()
	project := r.Ref.Project
	// The handle must contain "-" or "_", so that standard base64 encodes it differently.
	h := string(s.seal(r))
	for !strings.ContainsAny(h, "-_") {
		h = string(s.seal(r))
	}
	raw, err := handleEncoding.DecodeString(h)
	if err != nil {
		t.Fatal(err)
	}
	for what, other := range map[string]string{
		"standard alphabet": base64.RawStdEncoding.EncodeToString(raw),
		"padded":            h + "=",
		"padded twice":      h + "==",
		"upper case":        strings.ToUpper(h),
		"quoted":            `"` + h + `"`,
		"doubled":           h + h,
		"one byte more":     handleEncoding.EncodeToString(append(raw, 0)),
		"two bytes more":    handleEncoding.EncodeToString(append(raw, 0, 0)),
		"one byte less":     handleEncoding.EncodeToString(raw[:len(raw)-1]),
		"two bytes less":    handleEncoding.EncodeToString(raw[:len(raw)-2]),
		"a group less":      handleEncoding.EncodeToString(raw[:len(raw)-3]),
		"head only":         handleEncoding.EncodeToString(raw[:26]),
		"empty":             "",
		"line at the end":   h + "\n",
	} {
		wantRejected(t, s, project, domain.Handle(other), what)
	}
	if got, err := s.open(project, domain.Handle(h)); err != nil || got != r {
		t.Errorf("the handle itself gives %+v, %v", got, err)
	}
}

func TestHandleIsRejectedInAnotherProject(t *testing.T) {
	s, r := testSealer(t, 1), sampleReceipt()
	h := s.seal(r)
	for _, p := range []tenancy.ProjectID{"", "1123456789abcdef0123456789abcdef", "0123456789abcdef0123456789abcde", "0123456789ABCDEF0123456789ABCDEF"} {
		wantRejected(t, s, p, h, "other project "+string(p))
	}
}

func TestHandleKeyRotation(t *testing.T) {
	r := sampleReceipt()
	old, both, fresh := testSealer(t, 1), testSealer(t, 2, 1), testSealer(t, 2)
	before, after := old.seal(r), both.seal(r)
	for what, c := range map[string]struct {
		s Sealer
		h domain.Handle
	}{"old handle, both keys": {both, before}, "new handle, both keys": {both, after}, "new handle, new key": {fresh, after}} {
		if got, err := c.s.open(r.Ref.Project, c.h); err != nil || got != r {
			t.Errorf("%s: %+v, %v", what, got, err)
		}
	}
	wantRejected(t, fresh, r.Ref.Project, before, "key taken away")
	wantRejected(t, old, r.Ref.Project, after, "key not known yet")

	same, err := seal.New([]seal.Key{{ID: 1, Secret: [32]byte{42}}})
	if err != nil {
		t.Fatal(err)
	}
	wantRejected(t, Sealer{same}, r.Ref.Project, before, "other key under the same id")
}

func TestForgedHandlesAreRejected(t *testing.T) {
	s := testSealer(t, 1)
	project := sampleReceipt().Ref.Project
	rnd := rand.New(rand.NewPCG(3, 4))
	fill := func(b []byte) []byte {
		for i := range b {
			b[i] = byte(rnd.Uint32())
		}
		return b
	}
	for range 5_000 {
		raw := fill(make([]byte, handleSize))
		raw[0], raw[1] = handleVersion, 1
		wantRejected(t, s, project, domain.Handle(handleEncoding.EncodeToString(raw)), "right form")
		wantRejected(t, s, project, domain.Handle(fill(make([]byte, rnd.IntN(2*handleSize)))), "any bytes")
	}
}

func FuzzOpenHandle(f *testing.F) {
	s, r := testSealer(f, 1), sampleReceipt()
	f.Add(version1Handle)
	f.Add(strings.Repeat("\n", len(version1Handle)))
	f.Add("")
	f.Add(strings.Repeat("A", len(version1Handle)))
	f.Add(strings.Repeat("AQE", len(version1Handle)/3+1)[:len(version1Handle)])
	f.Add(version1Handle[:len(version1Handle)-4] + "\n\n\n\n")
	f.Fuzz(func(t *testing.T, h string) {
		got, err := s.open(r.Ref.Project, domain.Handle(h))
		switch {
		case h == version1Handle:
			if err != nil || got != r {
				t.Errorf("the recorded handle gives %+v, %v", got, err)
			}
		case !errors.Is(err, errHandle) || got != Receipt{}: // any other result means that a forged handle was accepted
			t.Errorf("open(%q) = %+v, %v", h, got, err)
		}
	})
}

func BenchmarkSealHandle(b *testing.B) {
	s, r := testSealer(b, 1), sampleReceipt()
	b.ReportAllocs()
	for b.Loop() {
		s.seal(r)
	}
}

func BenchmarkOpenHandle(b *testing.B) {
	s, r := testSealer(b, 1), sampleReceipt()
	h := s.seal(r)
	b.ReportAllocs()
	for b.Loop() {
		if _, err := s.open(r.Ref.Project, h); err != nil {
			b.Fatal(err)
		}
	}
}

func TestHandlePaddedWithLineBreaksIsRejected(t *testing.T) {
	s, project := testSealer(t, 1), sampleReceipt().Ref.Project
	for n := range version1Handle {
		for _, end := range []string{"\n", "\r"} {
			wantRejected(t, s, project, domain.Handle(version1Handle[:n]+strings.Repeat(end, len(version1Handle)-n)), "filled up with line breaks")
		}
	}
}
