package config

import (
	"errors"
	"fmt"

	"dms/monitor/webhook"
)

// TargetOptions limit where HTTP targets and SNS subscriptions may deliver messages.
type TargetOptions struct {
	// Allow lists destinations in addition to public HTTPS addresses on port 443, in the syntax of MonitoringOptions.WebhookAllow.
	Allow []string `yaml:"allow"`
	// ShowResponses lets managers of a queue read the start of failed responses from the destinations of Allow.
	ShowResponses bool `yaml:"show_responses"`
}

// Allowed parses Allow, and reports all invalid entries.
func (o TargetOptions) Allowed() (all []webhook.Allowed, err error) {
	for i, s := range o.Allow {
		a, invalid := webhook.ParseAllowed(s)
		if invalid != nil {
			err = errors.Join(err, fmt.Errorf("targets.allow[%d]: %w", i, invalid))
		}
		all = append(all, a)
	}
	return all, err
}

func (o TargetOptions) validate() error {
	_, err := o.Allowed()
	return err
}
