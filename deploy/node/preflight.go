package node

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"os"
	"slices"

	"dms/deploy/config"
	"dms/deploy/engine"
	"dms/deploy/keyring"
	"dms/deploy/membership"
	"dms/deploy/node/servers"
	"dms/tenancy"
	"dms/tenancy/base/files"

	"golang.org/x/sys/unix"
)

// Preflight returns the problems that would keep a valid configuration from starting or creating its projects, on this machine and as this
// user. Each error starts with the name of a setting. It changes nothing, and is safe while the node runs.
func Preflight(c config.Config) error {
	return errors.Join(checkFiles(c), checkListeners(c), checkStorage(c))
}

func checkListeners(c config.Config) error {
	type listener struct{ setting, address string }
	all := []listener{{"api.listen", c.API.Listen}, {"admin.listen", c.Admin.Listen}}
	if !c.OneMachine() {
		all = append(all, listener{"cluster.listen", c.Cluster.Listen})
	}
	var errs []error
	bound := make([]netip.AddrPort, len(all))
	for i, l := range all {
		var err error
		if bound[i], err = localAddress(l.address); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", l.setting, err))
		}
		for j := range i {
			a, b := bound[i], bound[j]
			if a.Port() != 0 && a.Port() == b.Port() && (a == b || a.Addr().IsUnspecified() || b.Addr().IsUnspecified()) {
				errs = append(errs, fmt.Errorf("%s: port %d is also used by %s", l.setting, a.Port(), all[j].setting))
			}
		}
	}
	return errors.Join(errs...)
}

// localAddress resolves address and checks that its IP is local. It binds a random port, as a running node may hold this one.
func localAddress(address string) (netip.AddrPort, error) {
	a, err := net.ResolveTCPAddr("tcp", address)
	if err != nil {
		return netip.AddrPort{}, err
	}
	if !a.IP.IsUnspecified() {
		l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: a.IP, Zone: a.Zone})
		if err != nil {
			return netip.AddrPort{}, err
		}
		defer l.Close()
	}
	return netip.AddrPortFrom(a.AddrPort().Addr().Unmap(), uint16(a.Port)), nil
}

func checkStorage(c config.Config) error {
	set, err := keyring.Load(c.KeysDir)
	if err != nil {
		return nil // checkFiles reports unreadable keys
	}
	limit, err := checkDataDirs(c, set)
	switch {
	case errors.Is(err, engine.ErrDiskTooSmall):
		return fmt.Errorf("disk.limit: %w", err)
	case err != nil:
		return fmt.Errorf("data_folder: %w", err)
	}
	return checkQuotas(c, limit)
}

// checkDataDirs checks the data directory of each embedded server, and returns the first server's storage limit in bytes.
func checkDataDirs(c config.Config, set *keyring.Set) (limit int64, err error) {
	if err := cmp.Or(checkWritable(c.DataDir), servers.CheckLayout(c), membership.CheckNotLeft(c.DataDir)); err != nil {
		return 0, err
	}
	dirs := servers.Dirs(c)
	for _, name := range slices.Sorted(maps.Keys(dirs)) {
		size, err := engine.Preflight(engine.Options{
			Name: name, Dir: dirs[name], Keys: set, Encrypted: c.Disk.Encrypted, MaxStore: int64(c.Disk.Limit), SharedBy: len(dirs),
		})
		if err = cmp.Or(checkWritable(dirs[name]), err); err != nil {
			return 0, err
		}
		limit = cmp.Or(limit, size)
	}
	return limit, nil
}

// checkWritable fails unless this user can write to the directory or create it.
func checkWritable(dir string) error {
	dir = files.NearestExisting(dir)
	if info, err := os.Stat(dir); err == nil && !info.IsDir() {
		return fmt.Errorf("%s is not a directory", dir)
	}
	if err := unix.Access(dir, unix.W_OK|unix.X_OK); err != nil {
		return fmt.Errorf("cannot write to %s: %w", dir, err)
	}
	return nil
}

func checkQuotas(c config.Config, limit int64) error {
	available, quota := limit-c.Monitoring.HistoryBytes(limit), newProjectLimits(c, limit)
	projects := make(map[tenancy.ProjectID]bool)
	maps.Copy(projects, c.Tenants.BoundOnly)
	for _, k := range c.AccessKeys {
		projects[k.Project] = true
	}
	if available <= 0 {
		return fmt.Errorf("monitoring.history_limit: must be less than disk.limit (%d MiB)", limit>>20)
	}
	if quota.StoredBytes > available || quota.Footprint() > available {
		return fmt.Errorf("tenants.limits.stored: %d MiB and its reserves exceed the %d MiB available to projects; lower it or raise disk.limit",
			quota.StoredBytes>>20, available>>20)
	}
	if fit := available * int64(max(c.Tenants.Overcommit, 1)) / quota.Footprint(); int64(len(projects)) > fit {
		return fmt.Errorf("tenants.overcommit: there is room for %d of the %d configured projects; raise it or lower tenants.limits.stored", fit, len(projects))
	}
	return nil
}

// Check loads a configuration and reads the files that it names. The error lists every problem that would prevent startup.
func Check(path string) (config.Config, error) { return config.Check(path, checkFiles) }

func checkFiles(c config.Config) error {
	var errs []error
	found := func(setting string, err error) {
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", setting, err))
		}
	}
	_, err := keyring.Load(c.KeysDir)
	found("keys_folder", err)
	if c.API.TLSCertFile != "" {
		_, err := newListenerTLS(c.API, slog.New(slog.DiscardHandler))
		errs = append(errs, err) // which names its setting
	}
	for i, p := range c.IdentityProviders {
		at := fmt.Sprintf("identity_providers[%d]", i)
		if p.CAFile != "" {
			_, err := config.ReadAuthorities(p.CAFile)
			found(at+".ca_file", err)
		}
		if p.JWKSFile != "" {
			_, err := config.ReadJWKS(p.JWKSFile)
			found(at+".jwks_file", err)
		}
		if p.DiscoveryTokenFile != "" {
			_, err := config.ReadToken(p.DiscoveryTokenFile)
			found(at+".discovery_token_file", err)
		}
		if p.Console != nil && p.Console.ClientSecretFile != "" {
			_, err := config.ReadSecret(p.Console.ClientSecretFile)
			found(at+".console.client_secret_file", err)
		}
	}
	_, err = c.ReadAccessKeys()
	return errors.Join(append(errs, err)...)
}
