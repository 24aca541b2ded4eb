package main

import (
	"bytes"
	"slices"
	"strings"
	"testing"
)

func TestTheCheckerRejectsWrongDeliveries(t *testing.T) {
	bodies := newNumberedBodies(100)
	var sent [4][]byte
	for i := range sent {
		sent[i] = bodies.appendNext(nil)
	}
	for name, c := range map[string]struct {
		keys      int
		delivered [][]byte
		want      string
	}{
		"any order without keys": {0, [][]byte{sent[3], sent[0], sent[2]}, ""},
		"each key in order":      {2, [][]byte{sent[1], sent[3], sent[0], sent[2]}, ""},
		"overtaking":             {2, [][]byte{sent[1], sent[2]}, "before message 0"},
		"a duplicate":            {0, [][]byte{sent[1], sent[1]}, "twice"},
		"a truncated body":       {0, [][]byte{sent[1][:99]}, "not sent"},
		"an empty body":          {0, [][]byte{nil}, "not sent"},
		"another message's text": {0, [][]byte{slices.Concat(sent[1][:numberLength], sent[2][numberLength:])}, "not sent"},
	} {
		check, got := bodies.checker(c.keys), ""
		for _, body := range c.delivered {
			if err := check(body); err != nil {
				got += err.Error()
			}
		}
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestStringFieldsMatchesWholeNames(t *testing.T) {
	found := slices.Collect(stringFields([]byte(`[{"MD5OfBody":"x","Body":"a"},{"Body":"","Id":"Body"},{"Body":"c"}]`), "Body"))
	if got := string(bytes.Join(found, []byte("|"))); got != "a||c" {
		t.Errorf("got %q, want a||c", got)
	}
}
