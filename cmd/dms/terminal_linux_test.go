package main

import (
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"dms/tenancy/base/testkit"

	"golang.org/x/sys/unix"
)

// onTerminal runs a command on a pseudo-terminal, types a reply after the prompt, and returns the screen.
func onTerminal(t *testing.T, line, prompt, reply string) string {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	check(err)
	defer master.Close()
	check(unix.IoctlSetPointerInt(int(master.Fd()), unix.TIOCSPTLCK, 0))
	n, err := unix.IoctlGetInt(int(master.Fd()), unix.TIOCGPTN)
	check(err)
	tty, err := os.OpenFile("/dev/pts/"+fmt.Sprint(n), os.O_RDWR|unix.O_NOCTTY, 0)
	check(err)
	go func() {
		defer tty.Close()
		runWith(t.Context(), tty, tty, tty, line)
	}()
	var screen testkit.Buffer
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		_, _ = io.Copy(&screen, master) // fails when the command closes the terminal
	}()
	testkit.Eventually(t, func() (string, bool) { return screen.String(), strings.Contains(screen.String(), prompt) })
	if reply != "" {
		_, err = master.WriteString(reply)
		check(err)
	}
	<-closed
	return screen.String()
}

func TestDeletionIsConfirmedOnATerminal(t *testing.T) {
	for _, tt := range []struct {
		flag, prompt, reply string
		deleted             bool
	}{{"", testProject, "\r", false}, {"", "[y/N]", "y\r", true}, {"--yes", "", "", true}} {
		requests := cannedService(t, map[string]string{"q": ""})
		screen := onTerminal(t, "queue delete q "+tt.flag, tt.prompt, tt.reply)
		if strings.Contains(requests.String(), "DELETE") != tt.deleted {
			t.Errorf("%+v: requests %q, screen %q", tt, requests.String(), screen)
		}
	}
}

func TestLoginDoesNotEchoTheSecret(t *testing.T) {
	requests := cannedService(t, map[string]string{})
	screen := onTerminal(t, "login --access-key K --endpoint "+os.Getenv("DMS_ENDPOINT"), "secret:", "canary\r")
	if strings.Contains(screen, "canary") || !strings.Contains(requests.String(), "/v3/auth/tokens") {
		t.Errorf("screen %q, requests %q", screen, requests.String())
	}
}

// testMessageTable looks up the message that testTopicCommands has published.
func testMessageTable(t *testing.T, id string) {
	for _, message := range []string{id, "2"} {
		screen := strings.Join(strings.Fields(onTerminal(t, "message show topic:news "+message, "", "")), " ")
		for _, want := range []string{"Attributes: region=eu", "Body: hello", "news-eu delivered in queue news-eu as ", "news-gone dead", "http://127.0.0.1:", "news-us filtered out the "} {
			if !strings.Contains(screen, want) || strings.Contains(screen, "sns-") {
				t.Errorf("want %q and no generated name in %q", want, screen)
			}
		}
	}
	if screen := onTerminal(t, "message show topic:news 019a8c2e-5b1a-7c3e-9f00-1a2b3c4d5e6f", "", ""); strings.Count(screen, "\n") != 1 {
		t.Errorf("want one line for an unknown ID, got %q", screen)
	}
	if piped := succeeds(t, "status: ", "message show topic:news", id); strings.Contains(piped, "\n    reason:") {
		t.Errorf("the output to a pipe has a new key:\n%s", piped)
	}
}

// testDeletionPrompt cancels a deletion, and checks its prompt.
func testDeletionPrompt(t *testing.T, line string, parts []string) {
	contains(t, onTerminal(t, line, "[y/N]", "n\r"), parts...)
}
