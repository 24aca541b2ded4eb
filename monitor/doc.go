// Package monitor exports metrics and traces. The other packages decide what they measure; they get a meter from here and know no exporter.
package monitor
