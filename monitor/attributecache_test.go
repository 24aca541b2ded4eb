package monitor

import (
	"testing"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
)

func TestTheAttributeCacheIsBoundedAndReturnsTheAttributesOfItsKey(t *testing.T) {
	var cache attributeCache[requestSeries]
	for status := range 3 * maxCachedAttributes {
		for _, key := range []requestSeries{{method: "GET", status: status}, {method: "POST", route: "/", status: 200, tls: true}} {
			got, want := metric.NewRecordConfig(cache.get(key)).Attributes(), attribute.NewSet(key.attributes()...)
			if !got.Equals(&want) {
				t.Fatalf("%+v: got %v, want %v", key, got.ToSlice(), want.ToSlice())
			}
		}
		if n := len(cache.options); n > maxCachedAttributes {
			t.Fatalf("the cache has %d entries, want at most %d", n, maxCachedAttributes)
		}
	}
}
