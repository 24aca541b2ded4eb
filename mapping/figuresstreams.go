package mapping

import (
	"context"

	"dms/mapping/dms"
	"dms/mapping/layout"
	"dms/mapping/project"
)

// sampledStream is the stream that a pass uses for a queue. A hibernated queue has an empty placeholder.
type sampledStream struct {
	*LogFigures
	asleep bool
}

// selectStreams returns one stream for each queue. A pass selects them once, because a queue that resumes gets a new stream.
func (f *figures) selectStreams(ctx context.Context, logs map[string]*LogFigures, listAgain bool) (selected map[dms.QueueID]sampledStream, err error) {
	if listAgain || f.rounds.listsSlept() {
		if f.slept, err = f.s.Slept(ctx); err != nil {
			return nil, err
		}
	}
	if err := f.learnStreams(ctx, logs); err != nil {
		return nil, err
	}
	selected = make(map[dms.QueueID]sampledStream, len(logs))
	for name, log := range logs {
		if id, ok := layout.ParseStreamName(name); ok && name == f.s.PresentStream(id) { // an earlier stream is being deleted
			selected[id] = sampledStream{LogFigures: log}
		}
	}
	for _, id := range f.slept {
		if _, listed := selected[id]; listed {
			continue
		}
		q, r, err := f.s.SleptQueue(ctx, id)
		if project.Has(err, dms.QueueNotFound) || project.Unreadable(err) {
			continue // the others have figures
		}
		if err != nil {
			return nil, err
		}
		switch name, first := f.s.PresentStream(id), q.NextSequence(); {
		case r.Stream.Asleep() && first > 0:
			selected[id] = sampledStream{&LogFigures{Name: name, Led: true, First: first, Last: first - 1}, true}
		case r.Stream.Asleep() || r.Stream.Number > 0:
			// The queue resumed after the nodes had listed their streams. Its figures are unknown, but it is not deleted.
			selected[id] = sampledStream{LogFigures: &LogFigures{Name: name}}
		}
	}
	return selected, nil
}

// learnStreams notes the current stream of each queue. A numbered stream of a queue that is not known to have hibernated may
// belong to an unfinished restore, which must stay invisible. The queue's record decides that.
func (f *figures) learnStreams(ctx context.Context, logs map[string]*LogFigures) error {
	slept := make(map[dms.QueueID]bool, len(f.slept))
	for _, id := range f.slept {
		slept[id] = true
	}
	for name := range logs {
		id, number, ok := layout.ParseNumberedStream(name)
		if !ok {
			continue
		}
		if number > 0 && !slept[id] && name != f.s.PresentStream(id) {
			switch r, _, err := f.s.Records.Of(ctx, id); {
			case err == nil:
				number = r.Stream.Number
			case !project.Unreadable(err):
				return err
			}
		}
		f.s.LearnStream(id, number)
	}
	return nil
}
