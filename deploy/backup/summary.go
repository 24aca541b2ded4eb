package backup

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"dms/deploy/backup/backupstore"
	"dms/mapping/domain"
	"dms/mapping/policy"
	"dms/mapping/schema"
)

// Summary lists the contents of a project. An encrypted backup stores it, so that it can be listed and verified without the key.
type Summary struct {
	// Queues maps the name of each queue to that of its stream.
	Queues map[string]string `json:"queues,omitempty"`
	// SealingKeys are the sorted IDs of the sealing keys that a restore needs.
	SealingKeys []int `json:"sealing_keys,omitempty"`
	// Policies has the access policies by the name of their queue. They are not stored, so an encrypted backup lists none.
	Policies map[string]policy.Source `json:"-"`
}

func (s *Summary) QueueNames() []string { return slices.Sorted(maps.Keys(s.Queues)) }

// Summarize returns the Summary of a project in a backup, without reading its messages.
func Summarize(ctx context.Context, from backupstore.Store, p *Project) (*Summary, error) {
	if p.Summary != nil {
		return p.Summary, nil
	}
	s, err := p.summarize(ctx, p.loader(from))
	if err != nil {
		return nil, fmt.Errorf("project %s: %w", p.ID, err)
	}
	return s, nil
}

func (p *Project) summarize(ctx context.Context, load partLoader) (*Summary, error) {
	v := &Verified{load: load, project: p, streams: p.Streams, queues: make(map[domain.QueueID]*savedQueue)}
	if err := v.findQueues(ctx); err != nil {
		return nil, err
	}
	s := &Summary{Queues: make(map[string]string), Policies: v.Policies()}
	for name, q := range v.queuesByName() {
		s.Queues[name] = q.stream.Config.Name
	}
	for _, d := range v.dependents() {
		s.SealingKeys = append(s.SealingKeys, d.sealing...)
	}
	slices.Sort(s.SealingKeys)
	s.SealingKeys = slices.Compact(s.SealingKeys)
	return s, nil
}

// Policies returns the access policies of the project by the name of their queue, or nil if it has none.
func (v *Verified) Policies() (all map[string]policy.Source) {
	for name, q := range v.queuesByName() {
		if source := policy.SourceOf(v.project.ID, "", name, q.attributes()); source.Text != "" {
			if all == nil {
				all = make(map[string]policy.Source)
			}
			all[name] = source
		}
	}
	return all
}

// VerifyChecksums is the part of Verify that needs no key.
func VerifyChecksums(ctx context.Context, from backupstore.Store, p *Project, queue string, notify func(string)) error {
	selected := p.Streams
	if queue != "" {
		summary, err := Summarize(ctx, from, p)
		if err != nil {
			return err
		}
		own, ok := summary.Queues[queue]
		if !ok {
			return fmt.Errorf("project %s: %w", p.ID, errNoQueue(queue, summary.QueueNames()))
		}
		selected = slices.DeleteFunc(slices.Clone(selected), func(s *Stream) bool {
			_, isQueue := schema.ParseStreamName(s.Config.Name)
			return isQueue && s.Config.Name != own || s.Config.Name == schema.AuditStream
		})
	}
	progress := newProgress(notify, fmt.Sprintf("project %s: verified", p.ID), selected)
	for _, s := range selected {
		for _, part := range s.Parts {
			if err := ctx.Err(); err != nil {
				return err
			}
			if _, err := loadPart(ctx, from, part); err != nil {
				return fmt.Errorf("project %s: %w", p.ID, p.explainAbsent(err))
			}
			progress.add(part.Size)
		}
	}
	return nil
}

// attributes returns the queue's SQS or SNS attributes. An unreadable queue has none.
func (q *savedQueue) attributes() map[string]string {
	settings, _ := schema.ParseQueueConfig(domain.QueueRef{}, q.stream.Config)
	q.record.Attributes.Apply(&settings)
	return settings.SQS
}
