package deploy

import "testing"

func TestDevAllowsLoopbackTargetsUnlessItIsRemote(t *testing.T) {
	for _, remote := range []bool{false, true} {
		c, _, err := DevOptions{AllowRemote: remote}.config()
		if err != nil {
			t.Fatal(err)
		}
		pusher, err := (&Node{config: c}).newPusher()
		if err != nil {
			t.Fatal(err)
		}
		for url, loopback := range map[string]bool{"http://localhost:3000": true, "http://[::1]:3000": true, "https://127.0.0.2": true, "https://10.0.0.1": false} {
			if err := pusher.CheckURL(url); (err == nil) != (loopback && !remote) {
				t.Errorf("%s with AllowRemote = %t: %v", url, remote, err)
			}
		}
	}
}
