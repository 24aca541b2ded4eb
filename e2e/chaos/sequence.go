package chaos

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"

	"dms/e2e"
)

const (
	oldMessages = 40
	mostMade    = 12 // queues, until the victim has one

	recordHead = 22              // bytes: length, sequence, time and length of the subject
	lookLimit  = 2 * time.Second // of a look at messages; a node that is stuck answers none
)

// loseSequence flips a bit high up in the sequence of a message while its node runs, and
// has the node read it. The engine then goes over all sequences up to that one, for ever,
// and while it does the node leads and answers nobody.
func loseSequence(ctx context.Context, f *field) error {
	n := f.victim
	token, err := f.cluster.token(ctx, 0)
	if err != nil {
		return err
	}
	// A queue of its own has nobody who keeps its messages in memory.
	q := namesake{cluster: f.cluster, token: token, project: f.cluster.keys[0].project, name: "sequence"}
	var queue struct{ ID string }
	var made, all []string
	// Of more than three nodes the victim may get no copy. Then the queue stays, so that the next one goes elsewhere.
	for i := 0; len(all) == 0 && i < mostMade; i++ {
		q.insist(ctx, http.MethodPost, "/queues", fmt.Sprintf(`{"name":"sequence-%d"}`, i), &queue)
		made = append(made, queue.ID)
		for range oldMessages / 10 {
			q.insist(ctx, http.MethodPost, "/queues/"+queue.ID+"/messages", `{"messages":[`+strings.Repeat(`{"body":"old"},`, 9)+`{"body":"old"}]}`, nil)
		}
		if err := n.stop(ctx); err != nil {
			f.complain("stop of %s: %.600v", n.name, err)
		}
		if err := f.back(ctx, n); err != nil {
			return err
		}
		all, err = files(n.data(), func(path string, size int64) bool {
			return size > 0 && streamOf(path) == stream(queue.ID) && strings.HasSuffix(path, ".blk")
		})
	}
	if len(all) != 1 {
		return errors.Join(fmt.Errorf("there are %d files to damage, want 1", len(all)), err)
	}
	if err := f.flipSequence(all[0]); err != nil {
		return err
	}
	begin, before := time.Now(), f.cluster.leaders.said(n.index)
	limited, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	look := "/v2/" + q.project + "/queues/" + queue.ID + "/messages?limit=" + strconv.Itoa(oldMessages)
	err = await(limited, n.name+" to start itself again", func() error {
		if f.cluster.leaders.said(n.index).again > before.again {
			return nil
		}
		ctx, cancel := context.WithTimeout(ctx, lookLimit)
		defer cancel()
		a, err := e2e.NewClient(n.url(), token, probes).Do(ctx, http.MethodGet, look, "")
		if err == nil {
			err = fmt.Errorf("it answers %v", a)
		}
		return err
	})
	if err != nil {
		return err
	}
	f.note("%s gave up after %.1fs", n.name, time.Since(begin).Seconds())
	if err := f.whole(ctx); err != nil {
		return err
	}
	f.note("all serve %.1fs after the damage", time.Since(begin).Seconds())
	if err := f.repaired(ctx, before, begin, f.readAgain(before)); err != nil {
		return err
	}
	for _, o := range f.cluster.nodes {
		var got struct{ Messages []struct{} }
		a, err := e2e.NewClient(o.url(), token, probes).Do(ctx, http.MethodGet, look, "")
		if err == nil {
			err = json.Unmarshal(a.Body, &got)
		}
		if err != nil || len(got.Messages) != oldMessages {
			f.complain("%s has %d of %d messages: %v, %v", o.name, len(got.Messages), oldMessages, a, err)
		}
	}
	for _, id := range made {
		q.insist(ctx, http.MethodDelete, "/queues/"+id, "", nil)
	}
	f.complaints = append(f.complaints, q.ghosts...)
	return nil
}

// flipSequence flips one of the upper bits of a sequence in a file of messages.
func (f *field) flipSequence(path string) error {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer file.Close()
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	var records []int // where they begin
	for at := 0; at+recordHead < len(data); {
		records = append(records, at)
		at += int(binary.LittleEndian.Uint32(data[at:]) &^ (1 << 31)) // with headers
	}
	if len(records) < 3 {
		return errors.New("there are too few messages to damage one")
	}
	record, bit := records[1+f.rng.IntN(len(records)-2)], 36+f.rng.IntN(16)
	at := record + 4 + bit/8
	if _, err := file.WriteAt([]byte{data[at] ^ 1<<(bit%8)}, int64(at)); err != nil {
		return err
	}
	f.note("bit %d of the sequence at byte %d of %d in %s", bit, record, len(data), f.short(path))
	return file.Sync()
}
