//go:build soak

package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"dms/facade/api"
	"dms/facade/client"
)

// TestCLISpeed compares "dms message send" and "consume" with one client of the bulk calls.
func TestCLISpeed(t *testing.T) {
	const n, rounds = 100_000, 3
	s := newSide(t, 0)
	s.apply("queues: [{name: timed, keep: until_consumed, groups: [g]}]")
	queue, body := s.queueID("timed"), strings.Repeat("x", 100)
	group := must(s.rest.Groups(t.Context(), queue))(t)[0].ID
	cli := func(input, line string, want int) {
		cmd := migration{s, s, nil}.command(strings.Fields(line)...)
		cmd.Stdin = strings.NewReader(input)
		if got := strings.Count(string(must(cmd.Output())(t)), "\n"); got != want {
			t.Fatalf("dms %s printed %d lines, want %d", line, got, want)
		}
	}
	var took [4]time.Duration
	for range rounds {
		for i, step := range []func(){
			func() {
				for range n / 1000 {
					request := api.Send{Messages: make([]api.NewMessage, 1000)}
					for i := range request.Messages {
						request.Messages[i].Body = json.RawMessage(`"` + body + `"`)
					}
					must(0, s.rest.Call(t.Context(), http.MethodPost, "/queues/"+queue+"/bulk/messages", request, new(api.SendResult)))(t)
				}
			},
			func() {
				for got := 0; got < n; {
					var acks api.Acks
					for _, d := range must(s.rest.ConsumeBulk(t.Context(), queue, group, client.Consume{Max: 100}))(t) {
						acks.Entries = append(acks.Entries, api.Ack{Handler: d.Handler})
					}
					got += must(s.rest.Acknowledge(t.Context(), queue, group, false, acks))(t).Success
				}
			},
			func() { cli(strings.Repeat(body+"\n", n), "message send timed", 1) },
			func() { cli("", fmt.Sprint("message consume timed g --ack --raw --max ", n), n) },
		} {
			begin := time.Now()
			step()
			took[i] += time.Since(begin) / rounds
		}
	}
	for i, name := range []string{"send", "consume"} {
		t.Logf("%s: REST %v, CLI %v, ratio %.2f", name, took[i], took[i+2], took[i+2].Seconds()/took[i].Seconds())
	}
}
