// Package sample computes the metrics of queues and groups for histories, alarms and dashboards. It does no I/O, and time is a parameter.
package sample
