package deploy

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"dms/deploy/files"
)

const devTokenRotation = time.Hour

// tokenFile holds an access token of the demo user. It stands in for the token that Kubernetes mounts into a pod.
func (d *Dev) tokenFile() string { return filepath.Join(d.folder, "token") }

func (d *Dev) writeTokenFile() error {
	token, err := d.provider.MintAccess(devUser, "", devTokenLife)
	if err == nil {
		err = files.Replace(d.tokenFile(), []byte(token)) // no line break, which some AWS SDKs would send
	}
	if err != nil {
		return fmt.Errorf("write the token file: %w", err)
	}
	return nil
}

func (d *Dev) rotateTokenFile(ctx context.Context) {
	tick := time.NewTicker(devTokenRotation)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if err := d.writeTokenFile(); err != nil {
			d.log.WarnContext(ctx, "failed to rotate the token file; its token will expire", "err", err)
		}
	}
}
