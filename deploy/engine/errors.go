package engine

import (
	"errors"
	"fmt"
)

// Reasons why a server fails to start or stops unexpectedly. Start wraps them with details for the operator.
var (
	ErrOptions        = errors.New("the options are incomplete")
	ErrNotSynced      = errors.New("writes would be confirmed without fsync")
	ErrTooFewReplicas = errors.New("there are too few replicas")
	ErrForeignData    = errors.New("the data directory belongs to another member")
	ErrNewerData      = errors.New("the data was written by a newer version")
	ErrEncrypted      = errors.New("the data directory's encryption does not match the configuration")
	ErrPortTaken      = errors.New("the port is in use")
	ErrDiskTooSmall   = errors.New("the disk is too small")
	ErrStorageLost    = errors.New("the member has lost its storage")
	ErrStopped        = errors.New("the member has stopped")
	ErrStuck          = errors.New("the embedded server is stuck and the process must restart")
	ErrFailed         = errors.New("the embedded server failed")
)

// ErrAlone means that the server is partitioned, or that all its peers are down.
var ErrAlone = errors.New("no other member can be reached")

func wrapf(reason error, format string, args ...any) error {
	return fmt.Errorf("%w: %s", reason, fmt.Sprintf(format, args...))
}
