package rest

import (
	"bytes"
	"slices"
	"strings"

	"dms/facade/decode"
	"dms/mapping/domain"
	"dms/tenancy/base/errcode"
)

// maxTagElements limits a list of message tags before duplicates are removed.
const maxTagElements = 100

// parseMessageTags validates the message tags in the field name. A repeated tag counts once.
func parseMessageTags(name string, given []string) (tags []string, err error) {
	if len(given) > maxTagElements {
		return nil, errcode.Errorf(errcode.BadMessageTag, "%s must have at most %d elements, including repeated ones", name, maxTagElements)
	}
	_, err = decode.Each(name, given, func(tag string) (_ struct{}, err error) {
		tags, err = addMessageTag(tags, tag)
		return struct{}{}, err
	})
	return tags, err
}

// queryMessageTags reads message tags from a query. Clients that cannot repeat a parameter join them with commas.
func queryMessageTags(q *decode.Query, names ...string) (all []string) {
	for _, name := range names {
		for tag := range strings.SplitSeq(strings.Join(q.Values[name], ","), ",") {
			if tag != "" {
				var err error
				all, err = addMessageTag(all, tag)
				q.Reject(err)
			}
		}
	}
	return all
}

// addMessageTag validates a message tag and adds it unless it is a duplicate.
func addMessageTag(tags []string, tag string) ([]string, error) {
	if err := domain.ValidateMessageTag(tag); err != nil {
		return nil, err
	}
	if slices.Contains(tags, tag) {
		return tags, nil
	}
	if len(tags) == domain.MaxMessageTags {
		return nil, errcode.Errorf(errcode.BadMessageTag, "at most %d tags may be given", domain.MaxMessageTags)
	}
	return append(tags, tag), nil
}

// The delimiters of the message tags in a payload.
const (
	tagsStart = `,"tags":["`
	tagsEnd   = `"]}`
)

// stripMessageTags returns a payload without its message tags. The tags are the last field, have no whitespace, and need no escaping.
// No other payload can end that way: attributes end in "}}", and a body that ends in `"]}` follows "body", not "tags".
func stripMessageTags(payload []byte) []byte {
	rest, ok := bytes.CutSuffix(payload, []byte(tagsEnd))
	if !ok {
		return payload
	}
	for {
		i := len(rest)
		for i > 0 && isTagChar(rest[i-1]) {
			i--
		}
		if i == len(rest) {
			return payload // a tag cannot be empty
		}
		rest = rest[:i]
		if before, ok := bytes.CutSuffix(rest, []byte(tagsStart)); ok {
			return append(slices.Clip(before), '}')
		}
		if rest, ok = bytes.CutSuffix(rest, []byte(`","`)); !ok {
			return payload
		}
	}
}

func isTagChar(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || strings.IndexByte("-_", c) >= 0
}
