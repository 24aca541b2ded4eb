package mapping

import (
	"context"
	"hash/crc32"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/tenancy/streams"
)

// A node may not be told of a change. So after a stream has changed, what was read of it is read again, a part in each pass.

const (
	// figuresRound is how many passes that takes.
	figuresRound = 6
	// asleepRound is the same for queues that sleep. Most change only when they wake, which their streams tell.
	asleepRound = 60
	// quietFor is after how many passes a stream counts as changed anyway. A leader that was replaced may have answered.
	quietFor = 360
)

// rounds say what a pass reads again.
type rounds struct {
	pass                    int
	records, journals, dead change

	heard heardRecords
	// toldFrom is from which pass on the announcements of records do for queues that sleep; 0 is never.
	toldFrom int
}

// change is the last one that was seen of a stream.
type change struct {
	pass           int
	last, messages uint64
}

// rereads are the parts of a queue's figures that are read again.
type rereads struct{ record, journal, dead bool }

// begin begins the next pass.
func (r *rounds) begin(ctx context.Context, s *session, logs map[string]*LogFigures) {
	r.pass++
	r.lookAtRecords(logs[layout.CtlStream])
	r.dead.look(r.pass, logs[layout.DeadStream])
	// The members do not tell of the journals. Asking pays where it saves more than one read.
	var journals *LogFigures
	if len(logs) > 2*figuresRound {
		asking, cancel := context.WithTimeout(ctx, streams.AttemptFor)
		defer cancel()
		info, err := s.Info(asking, layout.GroupsStream, nil)
		journals = &LogFigures{Led: err == nil, Last: info.State.LastSeq, Messages: info.State.Msgs}
	}
	r.journals.look(r.pass, journals)
}

// lookAtRecords has queues that sleep read again only if this node may have missed an announcement, and once in quietFor passes.
func (r *rounds) lookAtRecords(log *LogFigures) {
	r.records.look(r.pass, log)
	switch {
	case log == nil && r.toldFrom == 0: // there is no record yet
	case log == nil || !log.Led || r.heard.missed(log.Last) || r.pass-r.toldFrom >= quietFor && r.toldFrom > 0:
		r.doubtRecords()
	case r.toldFrom == 0:
		r.toldFrom = r.pass
	}
}

func (r *rounds) doubtRecords() { r.records.pass, r.toldFrom = r.pass, r.pass+asleepRound+figuresRound }

// look takes a stream for changed unless its leader says the same as before.
func (c *change) look(pass int, log *LogFigures) {
	switch {
	case log == nil || !log.Led:
		*c = change{pass: pass}
	case log.Last != c.last || log.Messages != c.messages || pass-c.pass >= quietFor:
		*c = change{pass, log.Last, log.Messages}
	}
}

// repeat has everything read again, after a pass that has failed.
func (r *rounds) repeat() {
	r.records.pass, r.journals.pass, r.dead.pass = r.pass, r.pass, r.pass
	if r.toldFrom > 0 {
		r.doubtRecords()
	}
}

// due reports whether it is the turn of a part after a change. Queues that are awake have two, as a replica may be behind.
func (r *rounds) due(c change, part, round int) bool {
	return part%round == r.pass%round && r.pass-c.pass < round+figuresRound
}

// listsSlept reports whether the queues that have slept are listed again.
func (r *rounds) listsSlept() bool { return r.due(r.records, 1, figuresRound) }

func (r *rounds) of(id dms.QueueID, asleep bool) rereads {
	part, round := int(crc32.ChecksumIEEE([]byte(id))>>1), figuresRound
	if asleep {
		round = asleepRound
	}
	again := rereads{r.due(r.records, part, round), r.due(r.journals, part, round), r.due(r.dead, part, round)}
	if asleep { // its journal changes only while it is awake, and so with its record
		again.record = again.record && (r.toldFrom == 0 || r.pass < r.toldFrom)
		again.journal = false
	}
	return again
}
