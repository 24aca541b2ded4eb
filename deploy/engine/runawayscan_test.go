package engine

import (
	"errors"
	"os"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"
)

// msgBlock has the name of nats-server's type, so that it produces the same stack frame.
type msgBlock struct{ read chan struct{} }

//go:noinline
func (mb *msgBlock) indexCacheBuf(buf []byte) error {
	<-mb.read
	return errors.New(string(buf))
}

// readFile starts a goroutine that appears to index a message block until end is called.
func readFile(t *testing.T) (end func()) {
	t.Helper()
	if len(indexingCalls(stacks())) != 0 || anyBlockIndexing() {
		t.Fatal("files are read before any is")
	}
	mb := &msgBlock{make(chan struct{})}
	var wg sync.WaitGroup
	wg.Go(func() { _ = mb.indexCacheBuf([]byte("x")) })
	for end := time.Now().Add(waitTimeout); len(indexingCalls(stacks())) != 1; {
		if time.Now().After(end) {
			t.Fatalf("it is not seen that a file is read:\n%s", stacks())
		}
	}
	return func() { close(mb.read); wg.Wait() }
}

func TestRunawayScanIsDetected(t *testing.T) {
	const largest = 10 * heapStep
	for _, tt := range []struct {
		name   string
		silent bool
		heap   uint64
		at     int // the poll that should detect the scan; 0 means none
	}{
		{"the storage is silent", true, 0, runawayPolls},
		{"the heap is larger than ever", false, largest + heapStep, runawayPollsResponsive},
		{"without a sign nobody looks", false, largest + heapStep - 1, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var r runawayScan
			if r.poll(false, largest) {
				t.Fatal("a large heap is taken for a file that is read")
			}
			defer readFile(t)()
			at := 0
			for poll := 1; at == 0 && poll <= 2*runawayPollsResponsive; poll++ {
				if r.poll(tt.silent, tt.heap) {
					at = poll
				}
			}
			if at != tt.at {
				t.Errorf("it is noticed at look %d, want %d", at, tt.at)
			}
		})
	}
}

func TestSlowGoroutineProfilesAreThrottled(t *testing.T) {
	const rest = 5
	defer readFile(t)()
	r, polls := runawayScan{skip: rest}, 1
	for !r.poll(true, 0) && polls < 100 {
		polls++
	}
	if want := rest - 1 + runawayPolls; polls != want {
		t.Errorf("it is noticed at look %d, want %d", polls, want)
	}
}

func TestSuccessiveBlockReadsAreNotARunawayScan(t *testing.T) {
	var r runawayScan
	for i := range uint64(2 * runawayPollsResponsive) {
		end := readFile(t)
		if r.poll(true, i*heapStep) {
			t.Error("a server that reads many files is taken for one that reads one for ever")
		}
		end()
	}
}

func TestHeapSize(t *testing.T) {
	held := make([]byte, heapStep)
	if got := heapSize(); got < heapStep {
		t.Errorf("the heap has %d bytes, want at least %d", got, heapStep)
	}
	runtime.KeepAlive(held)
}

func TestFullScanCoversAllStoresOfTheProcess(t *testing.T) {
	var searched []string
	c := LocalCluster{opts: Options{Dir: t.TempDir(), Prepare: func(store string, thorough bool) error {
		if thorough {
			searched = append(searched, store)
		}
		return nil
	}}}
	var want []string
	for i := range replicas {
		if err := os.Mkdir(c.options(i).Dir, 0o700); err != nil {
			t.Fatal(err)
		}
		want = append(want, c.options(i).storeDir())
	}
	if err := c.options(1).requestFullScan(); err != nil {
		t.Fatal(err)
	}
	for i := range replicas {
		if err := c.options(i).prepare(); err != nil {
			t.Fatal(err)
		}
	}
	if !slices.Equal(searched, want) {
		t.Errorf("searched are %q, want %q", searched, want)
	}
}

func TestRequestedFullScanRunsOnce(t *testing.T) {
	var thorough []bool
	o := Options{Dir: t.TempDir(), Prepare: func(_ string, t bool) error { thorough = append(thorough, t); return nil }}
	prepare := func() {
		t.Helper()
		if err := o.prepare(); err != nil {
			t.Fatal(err)
		}
	}
	prepare()
	if err := o.requestFullScan(); err != nil {
		t.Fatal(err)
	}
	prepare()
	prepare()
	if want := []bool{false, true, false}; !slices.Equal(thorough, want) {
		t.Errorf("the starts are thorough: %v, want %v", thorough, want)
	}
}
