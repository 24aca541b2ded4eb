// Package rollout replaces the pods of the Helm chart's StatefulSet without taking the cluster's quorum.
//
// With podManagementPolicy Parallel, the StatefulSet controller deletes the outdated pod with the highest ordinal even if a lower
// one is down, and it consults no disruption budget. OrderedReady would neither start a quorum nor replace a broken pod, and a
// partition recreates pods below it at the old revision. So a hook before each upgrade sets the update strategy to OnDelete, and a
// hook after it replaces the pods and restores RollingUpdate, which "kubectl rollout" needs. The chart leaves the strategy unset,
// so that Helm does not own the field.
package rollout
