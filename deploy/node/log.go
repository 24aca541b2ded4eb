package node

import (
	"context"
	"io"
	"log/slog"
	"slices"

	"dms/deploy/config"
	"dms/monitor"
)

// NewLogger returns the logger that the options describe. The options must be valid.
func NewLogger(o config.LogOptions, w io.Writer) (*slog.Logger, error) {
	return newLogger(o, w, new(slog.LevelVar))
}

// newLogger is NewLogger with a level that can be changed.
func newLogger(o config.LogOptions, w io.Writer, level *slog.LevelVar) (*slog.Logger, error) {
	wanted, err := o.SlogLevel()
	if err != nil {
		return nil, err
	}
	level.Set(wanted)
	options := &slog.HandlerOptions{Level: level, ReplaceAttr: withUnit}
	var h slog.Handler = slog.NewTextHandler(w, options)
	if o.Format == "json" {
		h = slog.NewJSONHandler(w, options)
	}
	return slog.New(monitor.TraceLog(dedupHandler{next: h})), nil
}

// withUnit formats durations as text such as "18.8ms". The JSON handler would write nanoseconds.
func withUnit(_ []string, a slog.Attr) slog.Attr {
	if a.Value.Kind() == slog.KindDuration {
		a.Value = slog.StringValue(a.Value.Duration().String())
	}
	return a
}

// dedupHandler keeps only the last value of each attribute, so that a subsystem can override one such as "component".
type dedupHandler struct {
	next  slog.Handler
	attrs []slog.Attr
}

func setAttr(attrs []slog.Attr, a slog.Attr) []slog.Attr {
	if i := slices.IndexFunc(attrs, func(b slog.Attr) bool { return a.Key != "" && b.Key == a.Key }); i >= 0 {
		attrs[i] = a
		return attrs
	}
	return append(attrs, a)
}

func (h dedupHandler) Enabled(ctx context.Context, l slog.Level) bool { return h.next.Enabled(ctx, l) }

func (h dedupHandler) Handle(ctx context.Context, r slog.Record) error {
	attrs := slices.Clone(h.attrs)
	r.Attrs(func(a slog.Attr) bool {
		attrs = setAttr(attrs, a)
		return true
	})
	line := slog.NewRecord(r.Time, r.Level, r.Message, r.PC)
	line.AddAttrs(attrs...)
	return h.next.Handle(ctx, line)
}

func (h dedupHandler) WithAttrs(more []slog.Attr) slog.Handler {
	h.attrs = slices.Clone(h.attrs)
	for _, a := range more {
		h.attrs = setAttr(h.attrs, a)
	}
	return h
}

func (h dedupHandler) WithGroup(name string) slog.Handler {
	return dedupHandler{next: h.next.WithAttrs(h.attrs).WithGroup(name)}
}
