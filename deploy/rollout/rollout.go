// Package rollout replaces the pods of the Helm chart's StatefulSet without taking the cluster's quorum.
//
// With podManagementPolicy Parallel, the StatefulSet controller deletes the outdated pod with the highest ordinal even if a lower
// one is down, and it consults no disruption budget. OrderedReady would neither start a quorum nor replace a broken pod, and a
// partition recreates pods below it at the old revision. So the chart declares the update strategy OnDelete, under which
// Kubernetes replaces no pod, and a Deployment runs Control, which does.
//
// Control keeps no state and never writes the StatefulSet. If it does not run, no pod is replaced. It removes a ready pod only by
// eviction, so the API server checks the disruption budget even if Control runs late or twice.
package rollout

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"dms/tenancy/base/tick"
)

const pollEvery = 2 * time.Second

// Control replaces outdated pods, one at a time, until ctx ends.
func Control(ctx context.Context, c *Client, name string, log *slog.Logger) {
	_ = poll(ctx, log, func() (progress string, done bool, err error) { // fails only when ctx ends
		s, err := observe(ctx, c, name)
		if err != nil {
			return "", false, err
		}
		if s.replace == nil {
			return s.String(), false, nil
		}
		return "replacing pod " + s.replace.Metadata.Name, false, remove(ctx, c, *s.replace)
	})
}

// Wait returns when all pods are up to date and available. It changes nothing.
func Wait(ctx context.Context, c *Client, name string, log *slog.Logger) error {
	return poll(ctx, log, func() (progress string, done bool, err error) {
		s, err := observe(ctx, c, name)
		if err != nil {
			return "", false, err
		}
		return s.String(), s.complete(), nil
	})
}

// Adopt sets the update strategy OnDelete on a StatefulSet that has another. Server-side apply cannot do so, because it leaves
// the defaulted field rollingUpdate in place.
func Adopt(ctx context.Context, c *Client, name string) error {
	patch := object{"spec": object{"updateStrategy": object{"type": "OnDelete", "rollingUpdate": nil}}}
	err := c.call(ctx, http.MethodPatch, c.statefulSetPath(name), patch, nil)
	if hasStatus(err, http.StatusNotFound) {
		return nil // Helm creates it
	}
	return err
}

// poll repeats step until it is done or ctx ends, and logs each change of its progress.
func poll(ctx context.Context, log *slog.Logger, step func() (progress string, done bool, err error)) error {
	logged := ""
	for {
		progress, done, err := step()
		level := slog.LevelInfo
		if err != nil {
			level = slog.LevelWarn
			progress = "request failed; retrying: " + err.Error()
		}
		if progress != logged {
			log.Log(ctx, level, progress)
			logged = progress
		}
		if done {
			return nil
		}
		if !tick.Sleep(ctx, pollEvery) {
			return context.Cause(ctx)
		}
	}
}

// observe reads the StatefulSet and its pods.
func observe(ctx context.Context, c *Client, name string) (state, error) {
	var set statefulSet
	if err := c.call(ctx, http.MethodGet, c.statefulSetPath(name), nil, &set); err != nil {
		return state{}, err
	}
	pods := make([]pod, set.Spec.Replicas)
	for i := range pods {
		pods[i].Metadata.Name = fmt.Sprintf("%s-%d", name, i) // all that a missing pod has
		err := c.call(ctx, http.MethodGet, c.podPath(pods[i].Metadata.Name), nil, &pods[i])
		if err != nil && !hasStatus(err, http.StatusNotFound) {
			return state{}, err
		}
	}
	return survey(set, pods, time.Now()), nil
}

// remove evicts a ready pod. It deletes any other, unless the pod has changed since it was read: the disruption budget would
// forbid the repair of a cluster with two broken pods.
func remove(ctx context.Context, c *Client, p pod) error {
	path := c.podPath(p.Metadata.Name)
	if ready, _ := p.readiness(); !ready {
		options := object{"preconditions": object{"resourceVersion": p.Metadata.ResourceVersion}}
		return c.call(ctx, http.MethodDelete, path, options, nil)
	}
	eviction := object{
		"apiVersion":    "policy/v1",
		"kind":          "Eviction",
		"metadata":      object{"name": p.Metadata.Name},
		"deleteOptions": object{"preconditions": object{"uid": p.Metadata.UID}},
	}
	return c.call(ctx, http.MethodPost, path+"/eviction", eviction, nil)
}
