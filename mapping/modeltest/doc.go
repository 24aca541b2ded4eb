// Package modeltest compares the service, on a cluster of three NATS servers, with models. It holds tests only.
//
// The broker model (reference_test.go) calls the Broker and checks safety in detail: lease timeouts, receipt handles, tags,
// delays and dead letters, also while servers crash.
//
// The API model (expected_test.go) mixes REST and SQS requests on one queue. Its leases never time out, so it knows the exact
// state, and it checks four more properties:
//
//   - Progress (progress_test.go): every deliverable message arrives within a bounded number of polls.
//   - Bounds (bounds_test.go): memory, journal size and quota use follow the unsettled messages.
//   - One queue, two APIs (agreement_test.go): messages, settings, counts and metrics agree.
//   - Conservation (conservation_test.go): every message of a group is in its backlog or has exactly one outcome.
//
// The target model (targets_test.go) checks safety, progress, bounds and conservation for a topic with filtered targets.
//
// The delivery model (delivery_test.go) checks safety and progress under rates, limits on messages in flight, pauses and backoff.
//
// Without build tags, the tests play a sample with fixed seeds. Long runs need the soak tag:
//
//	go test -tags soak -timeout 1h -v -run 'TestAPIModel$' ./mapping/modeltest -model.n 200000
//	go test -tags soak -timeout 1h -v -run 'TestTargetModel$' ./mapping/modeltest -model.n 2000
//	go test -tags soak -timeout 1h -v -run 'TestDeliveryModel$' ./mapping/modeltest -model.n 20000
//	go test -tags soak -timeout 1h -v -run 'FollowsTheReference$' ./mapping/modeltest -model.n 20000
package modeltest
