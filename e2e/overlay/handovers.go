package overlay

// Handovers makes each coordinator start a planned handover about once a second while the file that
// planted.Variable names exists. The file grows by one byte for each attempt.
func Handovers() []Change {
	return []Change{Before("mapping/home/balance.go", "	for streams.Sleep(n.base, balanceEvery) {\n", `go func() {
	for streams.Sleep(n.base, 100*time.Millisecond) {
		for _, h := range n.AllHomes() {
			if rand.IntN(10) == 0 && planted.Counted() {
				h.handOverIf(func(*Home) bool { return true })
			}
		}
	}
}()`)}
}
