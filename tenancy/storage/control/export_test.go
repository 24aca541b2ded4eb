package control

// Trimming reports whether a trim is running.
func (l *Log) Trimming() bool { return l.trimming.Load() }
