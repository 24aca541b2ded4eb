package policy

import (
	"fmt"
	"strings"
)

// maxWildcards limits the values with wildcards in one policy, and so the cost of compiling and evaluating it.
const maxWildcards = 1000

// wildcardBudget is what the earlier values of a policy have used of maxWildcards.
type wildcardBudget struct{ used int }

// texts is the function texts for values that may be patterns. A pattern costs about one pass over the text that it is matched with.
// A part with ? between two * costs one for each of its bytes.
func (b *wildcardBudget) texts(f field) ([]string, error) {
	all, err := texts(f)
	for _, pattern := range all {
		if !strings.ContainsAny(pattern, "*?") {
			continue
		}
		b.used++
		if first, last := strings.IndexByte(pattern, '*'), strings.LastIndexByte(pattern, '*'); first < last {
			for part := range strings.SplitSeq(pattern[first:last], "*") {
				if strings.Contains(part, "?") {
					b.used += len(part)
				}
			}
		}
		if b.used > maxWildcards {
			return nil, fmt.Errorf("the policy has too many wildcards: the limit is %d", maxWildcards)
		}
	}
	return all, err
}

// glob matches a text against a pattern in which * stands for any number of bytes, and ? for one.
func glob(pattern, text string) bool {
	part, pattern, more := strings.Cut(pattern, "*")
	if !startsWith(text, part) || !more && len(text) > len(part) {
		return false
	}
	for more {
		text = text[len(part):]
		if part, pattern, more = strings.Cut(pattern, "*"); !more {
			return len(text) >= len(part) && startsWith(text[len(text)-len(part):], part)
		}
		at := index(text, part)
		if at < 0 {
			return false
		}
		text = text[at:]
	}
	return true
}

// arnParts is the number of parts of an ARN. Only the last can contain a colon.
const arnParts = 6

// globARN matches each part of an ARN separately, so that no wildcard crosses a colon. A lone * matches every value.
func globARN(pattern, arn string) bool {
	if pattern == "*" {
		return true
	}
	for range arnParts - 1 {
		wanted, patternRest, patternContinues := strings.Cut(pattern, ":")
		part, arnRest, arnContinues := strings.Cut(arn, ":")
		if !patternContinues || !arnContinues || !glob(wanted, part) {
			return false
		}
		pattern, arn = patternRest, arnRest
	}
	return glob(pattern, arn)
}

// startsWith is strings.HasPrefix for a part of a pattern without *.
func startsWith(text, part string) bool {
	if len(text) < len(part) {
		return false
	}
	for i := range len(part) {
		if part[i] != text[i] && part[i] != '?' {
			return false
		}
	}
	return true
}

// index is strings.Index for a part of a pattern without *.
func index(text, part string) int {
	if !strings.Contains(part, "?") {
		return strings.Index(text, part)
	}
	for at := range len(text) - len(part) + 1 {
		if startsWith(text[at:], part) {
			return at
		}
	}
	return -1
}
