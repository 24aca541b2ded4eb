package export

import (
	"errors"
	"fmt"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.opentelemetry.io/otel/attribute"
)

// A parser returns the canonical form of a value, or the reason for ignoring it.
type parser func(value string) (string, error)

// maxSpans limits the span queue and the batch, which the SDK allocates in advance.
const maxSpans = 1 << 20

// sdkVariables are the variables that the SDK applies itself once they are validated.
func sdkVariables() map[string]parser {
	count := integer(0, math.MaxInt32)
	all := map[string]parser{
		"OTEL_TRACES_SAMPLER": oneOf("always_on", "always_off", "traceidratio",
			"parentbased_always_on", "parentbased_always_off", "parentbased_traceidratio"),
		"OTEL_TRACES_SAMPLER_ARG": ratio,

		"OTEL_BSP_SCHEDULE_DELAY":        integer(1, math.MaxInt32), // 0 would be a busy loop
		"OTEL_BSP_EXPORT_TIMEOUT":        timeout,
		"OTEL_BSP_MAX_QUEUE_SIZE":        integer(1, maxSpans),
		"OTEL_BSP_MAX_EXPORT_BATCH_SIZE": integer(1, maxSpans),

		"OTEL_ATTRIBUTE_VALUE_LENGTH_LIMIT":      count,
		"OTEL_ATTRIBUTE_COUNT_LIMIT":             count,
		"OTEL_SPAN_ATTRIBUTE_VALUE_LENGTH_LIMIT": count,
		"OTEL_SPAN_ATTRIBUTE_COUNT_LIMIT":        count,
		"OTEL_SPAN_EVENT_COUNT_LIMIT":            count,
		"OTEL_SPAN_LINK_COUNT_LIMIT":             count,
		"OTEL_EVENT_ATTRIBUTE_COUNT_LIMIT":       count,
		"OTEL_LINK_ATTRIBUTE_COUNT_LIMIT":        count,

		"OTEL_METRICS_EXEMPLAR_FILTER": oneOf("always_on", "always_off", "trace_based"),
		"OTEL_METRIC_EXPORT_INTERVAL":  integer(1, math.MaxInt32),
		"OTEL_METRIC_EXPORT_TIMEOUT":   timeout,

		otlpPrefix + "METRICS_TEMPORALITY_PREFERENCE":        oneOf("cumulative", "delta", "lowmemory"),
		otlpPrefix + "METRICS_DEFAULT_HISTOGRAM_AGGREGATION": oneOf("explicit_bucket_histogram", "base2_exponential_bucket_histogram"),
	}
	for _, signal := range []string{"", "METRICS_", "TRACES_"} {
		all[otlpPrefix+signal+"COMPRESSION"] = oneOf("gzip", "none")
		all[otlpPrefix+signal+"TIMEOUT"] = timeout
	}
	return all
}

func oneOf(known ...string) parser {
	return func(value string) (string, error) {
		if lower := strings.ToLower(value); slices.Contains(known, lower) {
			return lower, nil
		}
		return "", fmt.Errorf("%q is not supported; use one of %s", value, strings.Join(known, ", "))
	}
}

func integer(least, limit int) parser {
	return func(value string) (string, error) {
		n, err := strconv.Atoi(value)
		if err != nil || n < least || n > limit {
			return "", fmt.Errorf("%q is not an integer from %d to %d", value, least, limit)
		}
		return strconv.Itoa(n), nil
	}
}

// timeout parses milliseconds. Zero means no limit, for which the specification allows a very long time.
func timeout(value string) (string, error) {
	value, err := integer(0, math.MaxInt32)(value)
	if value == "0" {
		return strconv.Itoa(math.MaxInt32), nil
	}
	return value, err
}

func ratio(value string) (string, error) {
	if r, err := strconv.ParseFloat(value, 64); err != nil || math.IsNaN(r) || r < 0 || r > 1 {
		return "", fmt.Errorf("%q is not a number from 0 to 1", value)
	}
	return value, nil
}

// parseAttributes parses OTEL_RESOURCE_ATTRIBUTES. One malformed entry discards the whole value, as the specification asks.
func parseAttributes(list string) ([]attribute.KeyValue, error) {
	var all []attribute.KeyValue
	for i, entry := range strings.Split(list, ",") {
		key, value, err := parsePair(entry)
		if err != nil {
			return nil, fmt.Errorf("entry %d %w", i+1, err)
		}
		all = append(all, attribute.String(key, value))
	}
	return all, nil
}

// parsePair decodes key=value. Its errors do not quote the entry, which can be a secret.
func parsePair(entry string) (key, value string, err error) {
	key, value, ok := strings.Cut(entry, "=")
	if key = strings.TrimSpace(key); !ok || key == "" {
		return "", "", errors.New("is not key=value")
	}
	key, keyErr := url.PathUnescape(key)
	value, valueErr := url.PathUnescape(strings.TrimSpace(value))
	if keyErr != nil || valueErr != nil || !utf8.ValidString(key) || !utf8.ValidString(value) {
		return "", "", errors.New("is not percent-encoded UTF-8")
	}
	return key, value, nil
}

// parseHeader is parsePair for a request header.
func parseHeader(entry string) (name, value string, err error) {
	if name, value, err = parsePair(entry); err != nil {
		return "", "", err
	}
	notToken := func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`"(),/:;<=>?@[\]{}`, r) }
	if strings.ContainsFunc(name, notToken) || strings.ContainsFunc(value, unicode.IsControl) {
		return "", "", errors.New("has a character that a header cannot contain")
	}
	return name, strings.TrimSpace(value), nil
}
