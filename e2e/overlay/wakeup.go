package overlay

// LostWakeUp makes a node ignore that a hibernated queue has resumed. Its polls then wait until their end.
func LostWakeUp() []Change {
	return []Change{{File: "mapping/session.go", Old: "s.idlePolls.Wake(id)\n", New: "\n"}}
}
