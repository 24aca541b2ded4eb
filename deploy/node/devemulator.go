package node

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"time"

	"dms/facade"
	"dms/tenancy/base/files"
	"dms/tenancy/base/tick"
	"dms/tenancy/registry"
)

// applyDefinitions applies o.Definitions, if there are any, to the demo project.
func (o DevOptions) applyDefinitions(ctx context.Context, projects *registry.Registry, api *facade.API) error {
	if o.Definitions == nil {
		return nil
	}
	demo, err := projects.Project(devProjects()[0].ID)
	if err != nil {
		return fmt.Errorf("cannot apply definitions: the demo project is unavailable: %w", err)
	}
	return api.Preload(ctx, demo, []byte(*o.Definitions))
}

// isWildcard reports whether a listen address covers all interfaces, and therefore also loopback.
func isWildcard(address string) bool {
	host, _, err := net.SplitHostPort(address)
	return err == nil && net.ParseIP(host).IsUnspecified()
}

// urlHost replaces a wildcard host with 127.0.0.1 in dms dev, because its identity provider requires a loopback URL.
func (v variant) urlHost(address string) string {
	if _, port, _ := net.SplitHostPort(address); v.localURL && isWildcard(address) {
		return net.JoinHostPort("127.0.0.1", port)
	}
	return address
}

const devTokenRotation = time.Hour

// tokenFile holds an access token of the demo user. It stands in for the token that Kubernetes mounts into a pod.
func (d *Dev) tokenFile() string { return filepath.Join(d.dir, "token") }

func (d *Dev) writeTokenFile() error {
	token, err := d.provider.MintAccess(devUser, "", devTokenTTL)
	if err == nil {
		err = files.Replace(d.tokenFile(), []byte(token)) // omit the final line break, because some AWS SDKs would send it with the token
	}
	if err != nil {
		return fmt.Errorf("write the token file: %w", err)
	}
	return nil
}

func (d *Dev) rotateTokenFile(ctx context.Context) {
	for range tick.Every(ctx, devTokenRotation) {
		if err := d.writeTokenFile(); err != nil {
			d.log.WarnContext(ctx, "failed to rotate the token file; its token will expire", "err", err)
		}
	}
}
