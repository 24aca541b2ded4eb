package config

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"net/netip"
	"net/url"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	"dms/tenancy"
	"dms/tenancy/base/textfile"

	"go.yaml.in/yaml/v3"
)

// Replicas is the number of replicas of each message. It is not configurable.
const Replicas = 3

// Validate returns everything that is wrong with the configuration, not only the first error.
func (c Config) Validate() error {
	var p problems
	c.validateNode(&p)
	c.validateListeners(&p)
	c.validateCluster(&p)
	c.validateTenants(&p)
	c.validateRequests(&p)
	c.validateProviders(&p)
	c.validateAccessKeys(&p)
	c.validateLog(&p)
	c.Monitoring.validate(&p)
	_, err := c.Targets.Allowed()
	p = append(p, err)
	c.validateConsole(&p)
	return errors.Join(p...)
}

// problems are errors that each begin with the name of their setting.
type problems []error

func (p *problems) add(format string, args ...any) { *p = append(*p, fmt.Errorf(format, args...)) }

// check adds the error of a setting, if there is one, and reports whether there is none.
func (p *problems) check(name string, err error) bool {
	if err != nil {
		p.add("%s: %w", name, err)
	}
	return err == nil
}

func inRange[T cmp.Ordered](p *problems, name string, value, least, most T, expected string) {
	if value < least || value > most {
		p.add("%s: %v, expected %s", name, value, expected)
	}
}

// inRangeOrZero is inRange for a setting in which 0 has a meaning of its own.
func inRangeOrZero[T cmp.Ordered](p *problems, name string, value, least, most T, expected string) {
	inRange(p, name, cmp.Or(value, least), least, most, expected)
}

func (c Config) validateNode(p *problems) {
	p.check("node", checkName(c.Node))
	if c.DataDir == "" {
		p.add("data_folder: missing")
	}
	if c.KeysDir == "" {
		p.add("keys_folder: missing")
	}
	inRange(p, "stop.limit", c.Stop.Limit, time.Second, 10*time.Minute, "1s to 10m")
	inRange(p, "stop.drain", c.Stop.Drain, 0, 5*time.Minute, "0s to 5m")
	inRangeOrZero(p, "queues.sleep_after", c.Queues.SleepAfter, time.Second, 8760*time.Hour, "1s to 8760h, or 0s for never")
	inRangeOrZero(p, "queues.max_active", c.Queues.MaxActive, 20, 50_000, "20 to 50000, or 0 to derive it from memory.budget")
	inRangeOrZero(p, "memory.budget", c.Memory.Budget, 256<<20, 64<<40, "256MiB to 64TiB, or 0 to detect it")
	inRange(p, "scrub.at_start", c.Scrub.AtStart, 0, 10*time.Minute, "0s to 10m")
	inRange(p, "scrub.every", c.Scrub.Every, time.Second, time.Hour, "1s to 1h")
	inRange(p, "scrub.read_every", c.Scrub.ReadEvery, time.Second, 720*time.Hour, "1s to 720h")
	inRange(p, "scrub.bytes_per_second", c.Scrub.BytesPerSecond, 64<<10, math.MaxInt64, "at least 64 KiB")
}

func (c Config) validateListeners(p *problems) {
	tls := c.API.TLSCertFile != "" && c.API.TLSKeyFile != ""
	if (c.API.TLSCertFile == "") != (c.API.TLSKeyFile == "") {
		p.add("api: tls_cert_file and tls_key_file must be set together")
	}
	if c.API.ClientCAFile != "" && !tls {
		p.add("api.client_ca_file: client certificates need tls_cert_file and tls_key_file")
	}
	if p.check("api.listen", CheckAddress(c.API.Listen, true)) && !tls && !c.API.InsecurePlaintext && !IsLoopback(c.API.Listen) {
		p.add("api.listen: %s is reachable from outside without TLS: set tls_cert_file and tls_key_file, or insecure_plaintext: true if a proxy protects the traffic", c.API.Listen)
	}
	p.check("admin.listen", CheckAddress(c.Admin.Listen, true))
	if u, err := url.Parse(c.API.PublicURL); c.API.PublicURL != "" && (err != nil || u.Scheme != "https" && u.Scheme != "http" ||
		u.Host == "" || u.Path != "" || u.RawQuery != "" || u.Fragment != "" || u.User != nil) {
		p.add("api.public_url: %q must be a scheme and host without a path, such as https://dms.example.com", c.API.PublicURL)
	}
	p.check("api.region", checkWord(c.API.Region))
	if n := len(c.API.Domain); n < 1 || n > 64 {
		p.add("api.domain: %d characters, expected 1 to 64", n)
	}
	inRange(p, "api.keep_idle", c.API.KeepIdle, 75*time.Second, time.Hour, "75s to 1h")
}

func (c Config) validateCluster(p *problems) {
	if c.OneMachine() {
		return
	}
	p.check("cluster.listen", CheckAddress(c.Cluster.Listen, false))
	if n := len(c.Cluster.Peers); n < Replicas {
		p.add("cluster.peers: %d peers, expected %d or more: every message is stored on %d nodes", n, Replicas, Replicas)
	}
	names, addresses := make(unique), make(unique)
	for i, peer := range c.Cluster.Peers {
		at := fmt.Sprintf("cluster.peers[%d]", i)
		p.check(at+".name", cmp.Or(checkName(peer.Name), names.add(peer.Name)))
		p.check(at+".address", cmp.Or(CheckAddress(peer.Address, false), addresses.add(peer.Address)))
	}
	if c.Node != "" && !names[c.Node] {
		p.add("cluster.peers: this node, %s, is not listed", c.Node)
	}
	*p = append(*p, c.validateZones())
}

// unique holds the values of a setting that must differ in all entries of a list.
type unique map[string]bool

func (u unique) add(value string) error {
	if u[value] {
		return fmt.Errorf("%s is given twice", value)
	}
	u[value] = true
	return nil
}

func (c Config) validateZones() error {
	zones := make(map[string]bool)
	var without []string
	for i, p := range c.Cluster.Peers {
		switch err := checkName(p.Zone); {
		case p.Zone == "":
			without = append(without, p.Name)
		case err != nil:
			return fmt.Errorf("cluster.peers[%d].zone: %w", i, err)
		default:
			zones[p.Zone] = true
		}
	}
	switch {
	case len(zones) == 0:
		return nil
	case len(without) > 0:
		return fmt.Errorf("cluster.peers: %s has no zone: set a zone for all nodes or for none", without[0])
	case len(zones) < Replicas:
		return fmt.Errorf("cluster.peers: %d zones, expected %d or more: every message is stored in %d of them", len(zones), Replicas, Replicas)
	}
	return nil
}

func (c Config) validateTenants(p *problems) {
	l := tenancy.Limits{
		Queues:         c.Tenants.Limits.Queues,
		GroupsPerQueue: c.Tenants.Limits.GroupsPerQueue,
		StoredBytes:    int64(c.Tenants.Limits.Stored),
	}.WithTopics(c.Tenants.Limits.Topics, c.Tenants.Limits.SubscriptionsPerTopic)
	l.StoredBytes = cmp.Or(l.StoredBytes, tenancy.DefaultLimits().StoredBytes)
	p.check("tenants.limits", l.Validate())
	inRange(p, "tenants.overcommit", c.Tenants.Overcommit, 0, 1000, "1 to 1000")
	for id, only := range c.Tenants.BoundOnly {
		_, err := tenancy.ParseProjectID(string(id))
		p.check("tenants.bound_only", err)
		if only && c.API.ClientCAFile == "" {
			p.add("tenants.bound_only: project %s would be unreachable: api.client_ca_file is missing", id)
		}
	}
	inRangeOrZero(p, "tenants.access_key_life", c.Tenants.AccessKeyTTL, time.Hour, math.MaxInt64, "at least 1h, or 0 for no limit")
	inRange(p, "tenants.temporary_credentials_life", c.Tenants.MaxTemporaryLife(), 5*time.Second, tenancy.MaxRoleSession, "5s to 12h")
}

func (c Config) validateRequests(p *problems) {
	for name, n := range map[string]int64{
		"requests_per_second": int64(c.Limits.RequestsPerSecond), "bytes_per_second": int64(c.Limits.BytesPerSecond),
		"failures_per_second": int64(c.Limits.FailuresPerSecond), "connections_per_source": int64(c.Limits.ConnectionsPerSource),
		"polls_per_source": int64(c.Limits.PollsPerSource), "polls_per_project": int64(c.Limits.PollsPerProject),
		"uploads_per_source": int64(c.Limits.UploadsPerSource),
		"streams_per_source": int64(c.Limits.StreamsPerSource), "streams_per_project": int64(c.Limits.StreamsPerProject),
	} {
		inRange(p, "limits."+name, n, 0, math.MaxInt64, "0 or more")
	}
	inRange(p, "audit.keep", c.Audit.Keep, 24*time.Hour, 10*365*24*time.Hour, "a day to ten years")
}

func (c Config) validateAccessKeys(p *problems) {
	ids := make(unique)
	for i, k := range c.AccessKeys {
		at := fmt.Sprintf("access_keys[%d]", i)
		p.check(at+".id", cmp.Or(checkWord(k.ID), ids.add(k.ID)))
		if k.SecretFile == "" {
			p.add("%s.secret_file: missing", at)
		}
		_, err := tenancy.ParseProjectID(string(k.Project))
		p.check(at+".project", err)
		if len(k.Roles) == 0 {
			p.add("%s.roles: missing", at)
		}
		for _, r := range k.Roles {
			_, err := tenancy.ParseRole(string(r))
			p.check(at+".roles", err)
		}
	}
}

func (c Config) validateLog(p *problems) {
	_, err := c.Log.SlogLevel()
	*p = append(*p, err)
	if c.Log.Format != "text" && c.Log.Format != "json" {
		p.add("log.format: %q, expected text or json", c.Log.Format)
	}
}

var logLevels = map[string]slog.Level{"debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn, "error": slog.LevelError}

func (o LogOptions) SlogLevel() (slog.Level, error) {
	if level, ok := logLevels[o.Level]; ok {
		return level, nil
	}
	return 0, fmt.Errorf("log.level: %q, expected debug, info, warn or error", o.Level)
}

var (
	checkName = matching(`^[a-z0-9]([a-z0-9-]{0,30}[a-z0-9])?$`, "1 to 32 lower-case letters, digits and hyphens")
	checkWord = matching(`^[A-Za-z0-9_-]{1,64}$`, "1 to 64 letters, digits, hyphens and underscores")
)

func matching(pattern, description string) func(string) error {
	return func(s string) error {
		if !regexp.MustCompile(pattern).MatchString(s) {
			return fmt.Errorf("%q must be %s", s, description)
		}
		return nil
	}
}

// CheckAddress accepts host:port with a number as port. Port 0 is accepted if zero is true.
func CheckAddress(address string, zero bool) error {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return fmt.Errorf("%q is not host:port", address)
	}
	n, err := strconv.ParseUint(port, 10, 16)
	if err != nil || n == 0 && !zero {
		return fmt.Errorf("%q has no usable port", address)
	}
	if host == "" {
		return fmt.Errorf("%q has no host: write 0.0.0.0 or [::] to listen on every address", address)
	}
	return nil
}

// IsLoopback reports whether only this machine reaches an address. The address is host:port.
func IsLoopback(address string) bool {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return false
	}
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.IsLoopback()
}

// Warnings lists probable mistakes in c's file and secret files. They are not errors, because a running node may depend on them.
func (c Config) Warnings(path string) []string {
	var found faults
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() { // a pipe cannot be read again
		data, _ := ReadBounded(path, maxConfigFile) // Load reports errors
		if _, root, _ := parse(data); root != nil {
			found.checkValues("", root)
		}
	}
	for i, k := range c.AccessKeys {
		found.checkSecret(fmt.Sprintf("access_keys[%d].secret_file", i), k.SecretFile)
	}
	for i, p := range c.IdentityProviders {
		if p.Console != nil {
			found.checkSecret(fmt.Sprintf("identity_providers[%d].console.client_secret_file", i), p.Console.ClientSecretFile)
		}
	}
	return found
}

// checkValues finds the values that a template has left empty or has not expanded.
func (f *faults) checkValues(name string, node *yaml.Node) {
	switch {
	case node.Kind == yaml.MappingNode:
		for i := 0; i+1 < len(node.Content); i += 2 {
			f.checkValues(strings.TrimPrefix(name+"."+node.Content[i].Value, "."), node.Content[i+1])
		}
	case node.Kind == yaml.SequenceNode:
		for i, element := range node.Content {
			f.checkValues(fmt.Sprintf("%s[%d]", name, i), element)
		}
	case strings.TrimSpace(node.Value) == "":
		f.add(node.Line, "%s has no value: add one, or remove the setting", name)
	case textfile.HasVariable(node.Value):
		f.add(node.Line, "%s contains a template variable, which DMS does not expand", name)
	}
}

func (f *faults) checkSecret(name, path string) {
	secret, _ := ReadSecret(path) // the node reports errors when it starts
	if err := textfile.CheckValue(secret); err != nil {
		f.add(0, "%s: the secret is used as it is written, but %v", name, err)
	}
}
