package registry

import (
	"context"
	"fmt"
)

// HoldAll holds every project that has a record, including those that are being created, restored or moved. It skips unreadable
// records, whose projects cannot act. It returns the number of projects, and can be repeated after an error.
func (r *Registry) HoldAll(ctx context.Context) (n int, err error) {
	if err := r.Refresh(ctx); err != nil {
		return 0, err
	}
	for _, p := range r.Known() {
		err := r.editAny(ctx, p.ID, func(ctx context.Context, e entry) error {
			if e.rec == nil || e.rec.Deleting || e.rec.Held {
				return nil
			}
			rec := *e.rec
			rec.Held = true
			_, err := r.write(ctx, p.ID, e.revision, rec)
			return err
		})
		if err != nil {
			return n, fmt.Errorf("hold project %s: %w", p.ID, explain(err))
		}
		n++
	}
	return n, nil
}
