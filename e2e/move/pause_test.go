//go:build perf

package move

import (
	"crypto/rand"
	"encoding/base64"
	"regexp"
	"strings"
	"testing"
	"time"

	"dms/tenancy/testkit"
)

func TestMoving100MBPausesBriefly(t *testing.T) {
	s := startSites(t, "127.85", nil)
	var queue struct{ ID string }
	s.call(s.east, "POST", "/queues", `{"name":"orders"}`, 201, &queue)
	random, messages := make([]byte, 750), make([]string, 500)
	for range 200 {
		for i := range messages {
			rand.Read(random)
			messages[i] = `{"body":"` + base64.StdEncoding.EncodeToString(random) + `"}`
		}
		s.call(s.east, "POST", "/queues/"+queue.ID+"/bulk/messages", `{"messages":[`+strings.Join(messages, ",")+`]}`, 201, nil)
	}
	out := s.mustMove(s.east, s.west)
	t.Log(out)
	paused, err := time.ParseDuration(regexp.MustCompile(`with a pause of (\S+)`).FindStringSubmatch(out)[1])
	s.must(err)
	testkit.AtMost(t, "the pause", paused, 15*time.Second)
}
