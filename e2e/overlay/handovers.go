package overlay

// Handovers makes each coordinator start a planned handover about once a second while the file that
// planted.Variable names exists. The file grows by one byte for each attempt.
func Handovers() []Change {
	return []Change{Before("mapping/coordinator/balance.go", "	for tick.Sleep(n.base, balanceEvery) {\n", `go func() {
	for tick.Sleep(n.base, 100*time.Millisecond) {
		for _, c := range n.AllCoordinators() {
			if rand.IntN(10) == 0 && planted.Counted() {
				c.handOverIf(func(*Coordinator) bool { return true })
			}
		}
	}
}()`)}
}

// RiskyMark is the byte that RiskyHandovers appends.
const RiskyMark = "!"

// RiskyHandovers adds to Handovers: it starts one right after a third of the deliveries that precede their journal write.
func RiskyHandovers() []Change {
	return append(Handovers(), Before("mapping/coordinator/handover.go", "		g.coord.leasesUnwritten += messages\n",
		`if time.Now().UnixMicro()%3 == 0 && planted.Marked("`+RiskyMark+`") { g.coord.leave() }`))
}

// AbruptHandovers makes a planned handover skip the last journal write, so the successor misses the latest leases.
func AbruptHandovers() []Change {
	return []Change{{File: "mapping/coordinator/handover.go", Old: "c.whenJournaled(func(error) { c.stop(peer.ErrElsewhere) })", New: "go c.end(peer.ErrElsewhere)"}}
}
