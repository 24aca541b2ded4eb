//go:build !linux

package engine

import "errors"

func (o Options) checkFileSystem() {
	o.Log.Warn("durability is tested only on Linux; do not use this system in production")
}

func enableSyncWrites(string) error { return errors.ErrUnsupported }
