package coordinator

import (
	"context"

	"dms/mapping/domain"
	"dms/mapping/journal"
	"dms/tenancy/storage/jsclient"
)

// CopyJournals passes the pages of all the project's journals to take, and returns the last sequence. Each journal is
// complete as of some moment after the call began.
func (s *Manager) CopyJournals(ctx context.Context, take func([]jsclient.Message) error) (last uint64, err error) {
	return journal.Export(ctx, s.Store, take)
}

// JournalImport rewrites the journal of a backed-up queue for new queue and group IDs.
type JournalImport = journal.Importer

// ImportJournal starts the journal of a queue that has none. groups maps old group IDs to new ones.
func (s *Manager) ImportJournal(queue domain.QueueID, groups map[domain.GroupID]domain.GroupID) *JournalImport {
	return journal.NewImporter(s.Store, queue, s.n.Name(), groups)
}
