//go:build !linux

package engine

import "errors"

func enableSyncWrites(string) error { return errors.ErrUnsupported }
