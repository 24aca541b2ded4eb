package domain

import (
	"math"
	"os"
	"regexp"
	"strconv"
	"testing"
	"time"
)

func TestBackoffDoublesWithinItsBounds(t *testing.T) {
	usual := Backoff{time.Second, 10 * time.Minute}
	for _, c := range []struct {
		b                 Backoff
		failures          int
		shortest, longest float64 // seconds
	}{
		{usual, 1, 1, 1.25},
		{usual, 2, 2, 2.5},
		{usual, 9, 256, 320},
		{usual, 10, 480, 600},
		{usual, math.MaxInt, 480, 600},
		{Backoff{5 * time.Second, 5 * time.Second}, 3, 5, 5},
		{Backoff{time.Second, MaxRetryDelay}, 1000, 34560, 43200},
		{Backoff{}, math.MaxInt, 0, 0},
	} {
		if lo, hi := c.b.Delay(c.failures, 0).Seconds(), c.b.Delay(c.failures, 1).Seconds(); lo != c.shortest || hi != c.longest {
			t.Errorf("%v after %d failures: %v to %v s, want %v to %v s", c.b, c.failures, lo, hi, c.shortest, c.longest)
		}
	}
}

func TestDeliveryPolicyLimits(t *testing.T) {
	for p, valid := range map[DeliveryPolicy]bool{
		{}: true,
		{Paused: true, Rate: MinDeliveryRate, MaxInFlight: 1, Retry: Backoff{time.Second, time.Second}}: true,
		{Rate: MaxDeliveryRate, MaxInFlight: MaxInFlight, Retry: Backoff{MaxRetryDelay, MaxRetryDelay}}: true,

		{Rate: -1}:                     false,
		{Rate: 0.0009}:                 false,
		{Rate: MaxDeliveryRate + 1}:    false,
		{Rate: math.NaN()}:             false,
		{MaxInFlight: -1}:              false,
		{MaxInFlight: MaxInFlight + 1}: false,

		{Retry: Backoff{0, time.Second}}:                           false,
		{Retry: Backoff{2 * time.Second, time.Second}}:             false,
		{Retry: Backoff{time.Second, 1500 * time.Millisecond}}:     false,
		{Retry: Backoff{time.Second, MaxRetryDelay + time.Second}}: false,
	} {
		if err := p.Validate(); (err == nil) != valid {
			t.Errorf("%+v: %v", p, err)
		}
	}
}

// The manual gives the fewest attempts that outlast an outage even with the shortest delays.
func TestAttemptsForAnOutageInTheManual(t *testing.T) {
	page, err := os.ReadFile("../../deploy/docs/guide/delivery.md")
	rows := regexp.MustCompile(`(?m)^\| (\d+[mh]) \| (\d+) \| (\d+) \| (\d+) \|$`).FindAllStringSubmatch(string(page), -1)
	if len(rows) == 0 {
		t.Fatalf("the table was not found: %v", err)
	}
	for _, row := range rows {
		outage, _ := time.ParseDuration(row[1])
		first, _ := time.ParseDuration(row[2] + "s")
		longest, _ := time.ParseDuration(row[3] + "s")
		attempts := 1
		for waited := time.Duration(0); waited <= outage; attempts++ {
			waited += Backoff{first, longest}.Delay(attempts, 0)
		}
		if strconv.Itoa(attempts) != row[4] {
			t.Errorf("%s: the outage needs %d attempts", row[0], attempts)
		}
	}
}
