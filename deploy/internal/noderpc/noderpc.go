package noderpc

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"time"

	"dms/mapping/control"
)

// Timeout is how long a node waits for the answers of others.
const Timeout = time.Second

// Serve answers the questions of other nodes about a topic until it is stopped. Each answer
// may take a second.
func Serve[Q, A any](store *control.Store, node string, log *slog.Logger, topic string, answer func(context.Context, Q) (A, error)) (stop func(), err error) {
	return store.ServeAbout(topic, node, func(ctx context.Context, about string) ([][]byte, error) {
		var q Q
		if err := json.Unmarshal([]byte(about), &q); err != nil {
			return nil, err
		}
		ctx, cancel := context.WithTimeout(ctx, Timeout)
		defer cancel()
		a, err := answer(ctx, q)
		if err != nil {
			return nil, err
		}
		b, err := json.Marshal(a)
		return [][]byte{b}, err
	}, func(err error) { log.Debug("failed to respond to another node", "topic", topic, "err", err) })
}

// Ask asks all nodes about a topic and returns the answers that come in time.
func Ask[A any](ctx context.Context, store *control.Store, nodes int, topic string, question any) ([]A, error) {
	about, err := json.Marshal(question)
	if err != nil {
		return nil, err
	}
	answers, err := store.AskAbout(ctx, topic, string(about), nodes, Timeout)
	if err != nil {
		return nil, err
	}
	return DecodeParts[A](answers...)
}

// DecodeParts reads the parts of answers.
func DecodeParts[P any](answers ...control.Answer) (all []P, err error) {
	for _, a := range answers {
		for _, raw := range a.Parts {
			var one P
			if err := json.Unmarshal(raw, &one); err != nil {
				return nil, fmt.Errorf("decode response of %s: %w", a.Node, err)
			}
			all = append(all, one)
		}
	}
	return all, nil
}

// EncodeParts writes the parts of an answer.
func EncodeParts[P any](all []P) ([][]byte, error) {
	out := make([][]byte, len(all))
	for i, one := range all {
		var err error
		if out[i], err = json.Marshal(one); err != nil {
			return nil, err
		}
	}
	return out, nil
}
