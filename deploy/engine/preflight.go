package engine

import (
	"errors"
	"io/fs"
)

// Preflight returns the member's storage limit, or the error with which Start would reject that limit or the data directory.
// It changes nothing, and can run while the member does.
func Preflight(o Options) (limit int64, err error) {
	all, err := o.Keys.Store()
	if err != nil {
		return 0, err
	}
	have, err := identity{Cluster: o.Keys.ClusterID().String(), Name: o.Name, Encrypted: o.Encrypted}.match(o.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		err = checkEmpty(o.Dir)
	} else if err == nil {
		_, err = have.storeKey(o.Dir, all)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return 0, err
	}
	return o.budget()
}
