package monitor

import (
	"sync"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
)

// maxCachedAttributes limits an attributeCache to about 1 MiB.
const maxCachedAttributes = 1024

// attributeCache keeps the attribute sets of a histogram, because building one costs more than recording a value. Keys must
// contain only the service's own constants, never text from a request. The zero value is empty.
type attributeCache[K interface {
	comparable
	attributes() []attribute.KeyValue
}] struct {
	mu      sync.RWMutex
	options map[K][]metric.RecordOption
}

// get returns the options that record a value under the attributes of key.
func (c *attributeCache[K]) get(key K) []metric.RecordOption {
	c.mu.RLock()
	options, ok := c.options[key]
	c.mu.RUnlock()
	if ok {
		return options
	}
	options = []metric.RecordOption{metric.WithAttributeSet(attribute.NewSet(key.attributes()...))}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.options == nil || len(c.options) >= maxCachedAttributes { // frequent keys return with their next request
		c.options = make(map[K][]metric.RecordOption)
	}
	c.options[key] = options
	return options
}
