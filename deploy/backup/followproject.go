package backup

import (
	"bytes"
	"context"
	"slices"
	"time"

	"dms/mapping/schema"
	"dms/tenancy/storage/jsclient"
)

// projectPass brings the copy of one project up to date, on a goroutine of its own.
type projectPass struct {
	client       *Client
	files        *partFiles
	owner        *owner
	lost, sparse map[int]bool // files; see sweeper
	compactFor   time.Duration

	project *Project // complete if err is nil
	err     error
	corrupt int // a file that compaction could not read; 0 if none

	// records is the last received part of the control stream, which saves the summary a read from the store.
	records   []byte
	recordsID string
}

// clone returns a copy that shares nothing that a pass modifies.
func (p *Project) clone() *Project {
	c := *p
	c.Streams = make([]*Stream, len(p.Streams))
	for i, s := range p.Streams {
		c.Streams[i] = new(*s)
		c.Streams[i].Parts = slices.Clone(s.Parts)
	}
	return &c
}

func (pp *projectPass) run(ctx context.Context) error {
	p := pp.project
	stored := make(map[string]Part) // by content: records and journals are sent whole, but are often unchanged
	for _, s := range p.Streams {
		if slices.ContainsFunc(s.Parts, func(part Part) bool { return pp.lost[part.File] }) {
			*s, p.fingerprint = Stream{Config: s.Config}, ""
		}
		for _, part := range s.Parts {
			stored[part.contentID()] = part
		}
	}
	err := pp.client.fetchChanges(ctx, p, pp.owner, func(ctx context.Context, s *Stream, part Part, data []byte) (err error) {
		id := pp.client.Key.contentID(part.Sum)
		if s.Config.Name == schema.CtlStream {
			pp.records, pp.recordsID = slices.Clone(data), id
		}
		if same, ok := stored[id]; ok {
			part = same
		} else if part, err = pp.add(ctx, part, data); err != nil {
			return err
		}
		s.Parts = append(s.Parts, part)
		return nil
	})
	if err != nil {
		return err
	}
	return pp.finish(ctx)
}

// finish compacts a complete copy, and stores its manifest if that has changed.
func (pp *projectPass) finish(ctx context.Context) (err error) {
	if err := pp.compact(ctx); err != nil {
		return err
	}
	p, key := pp.project, pp.client.Key
	if m := p.Manifest; m != nil && m.contentID() == p.manifest().contentID(key) && !pp.lost[m.File] && !pp.sparse[m.File] {
		return nil
	}
	if key != nil {
		if p.Summary, err = p.summarize(ctx, pp.load); err != nil {
			return err
		}
	}
	m, data, err := p.manifest().encode(key)
	if err == nil {
		m, err = pp.files.add(ctx, m, data)
	}
	if err == nil {
		p.Manifest = &m
	}
	return err
}

// compact merges small parts, moves parts out of sparse files, and encrypts plain parts. The next pass continues it if time ends.
func (pp *projectPass) compact(ctx context.Context) error {
	deadline := time.Now().Add(pp.compactFor)
	for _, s := range pp.project.Streams {
		if from, to := partsToMerge(s.Parts); from < to {
			if err := pp.merge(ctx, s, from, to); err != nil || time.Now().After(deadline) {
				return err
			}
		}
		for i, part := range s.Parts {
			if !pp.sparse[part.File] && (part.encrypted() || pp.client.Key == nil) {
				continue
			}
			if err := pp.move(ctx, &s.Parts[i]); err != nil || time.Now().After(deadline) {
				return err
			}
		}
	}
	return nil
}

const (
	// Runs of at least mergeParts parts below smallPart bytes are merged, up to about mergedPart bytes.
	mergeParts = 16
	smallPart  = 512 << 10
	mergedPart = 4 << 20
)

// partsToMerge returns a range of adjacent small parts, or an empty one. The range is at least four times as large as its first
// part, so a message is rewritten only a few times.
func partsToMerge(parts []Part) (from, to int) {
	for from < len(parts) {
		var total int64
		for to = from; to < len(parts) && parts[to].Size < smallPart && total < mergedPart; to++ {
			total += parts[to].Size
		}
		if total >= mergedPart {
			return from, to
		}
		for ; to-from >= mergeParts; from++ {
			if total >= 4*parts[from].Size {
				return from, to
			}
			total -= parts[from].Size
		}
		from = to + 1
	}
	return 0, 0
}

func (pp *projectPass) merge(ctx context.Context, s *Stream, from, to int) error {
	w := newPartWriter()
	for _, part := range s.Parts[from:to] {
		data, err := pp.load(ctx, part)
		if err != nil {
			return err
		}
		err = readPart(data, func(m jsclient.Message) error {
			if m.Seq < s.First {
				return nil
			}
			return w.add(m)
		})
		if err != nil {
			return err
		}
	}
	data, err := w.finish()
	if err != nil {
		return err
	}
	merged, err := pp.add(ctx, Part{Sum: sum(data), Last: w.last, Stored: w.stored}, data)
	if err == nil {
		s.Parts = slices.Replace(s.Parts, from, to, merged)
	}
	return err
}

func (pp *projectPass) move(ctx context.Context, part *Part) error {
	data, err := pp.read(ctx, *part)
	if err != nil {
		return err
	}
	add := pp.add
	if part.encrypted() {
		add = pp.files.add
	}
	moved, err := add(ctx, *part, data)
	if err == nil {
		*part = moved
	}
	return err
}

// add encrypts and stores a plain part.
func (pp *projectPass) add(ctx context.Context, part Part, data []byte) (Part, error) {
	var stored bytes.Buffer
	part, err := pp.client.Key.appendPart(&stored, part, data)
	if err != nil {
		return part, err
	}
	return pp.files.add(ctx, part, stored.Bytes())
}

// load is a partLoader.
func (pp *projectPass) load(ctx context.Context, part Part) ([]byte, error) {
	if part.contentID() == pp.recordsID {
		return pp.records, nil
	}
	data, err := pp.read(ctx, part)
	if err != nil {
		return nil, err
	}
	return pp.client.Key.decryptPart(part, data)
}

// read returns a part as it is stored.
func (pp *projectPass) read(ctx context.Context, part Part) ([]byte, error) {
	data, err := pp.files.read(ctx, part)
	if IsCorrupt(err) {
		pp.corrupt = part.File
	}
	return data, err
}
