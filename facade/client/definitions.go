package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
)

// document is a request body that is sent unchanged. The service detects its format.
type document []byte

// DefinitionChange is the effect of a definitions file on one object.
type DefinitionChange struct {
	Kind    string   `json:"kind"`
	Name    string   `json:"name"`
	Action  string   `json:"action"` // "create", "update", "unchanged" or "differs"
	Details []string `json:"details"`
}

// Applied is the result of ApplyDefinitions.
type Applied struct {
	DryRun    bool               `json:"dry_run"`
	Changes   []DefinitionChange `json:"changes"`
	Warnings  []string           `json:"warnings"`
	Remaining int                `json:"remaining"`
}

// ApplyOptions control ApplyDefinitions.
type ApplyOptions struct {
	DryRun bool
	// Subscriptions is "create" if the file's subscriptions must be new, "update" if they must exist, or "".
	Subscriptions string
}

// ApplyDefinitions applies a YAML or JSON definitions file. Call it again until Remaining is 0.
func (c *Client) ApplyDefinitions(ctx context.Context, file []byte, o ApplyOptions) (result Applied, err error) {
	query := url.Values{"dry_run": {strconv.FormatBool(o.DryRun)}}
	if o.Subscriptions != "" {
		query.Set("subscriptions", o.Subscriptions)
	}
	err = c.call(ctx, http.MethodPost, "/definitions", query, document(file), &result)
	return result, err
}
