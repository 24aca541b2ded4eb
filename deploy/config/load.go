package config

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"dms/tenancy/base/yamlfile"

	"go.yaml.in/yaml/v3"
)

const maxConfigFile = 1 << 20

// Load reads a configuration file over the defaults and checks it. The error names every problem, with its line.
func Load(path string) (Config, error) {
	return Check(path, func(Config) error { return nil })
}

// Check is Load with a further check of a file that parses. The check's errors should start with a setting's name, like Validate's.
func Check(path string, further func(Config) error) (Config, error) {
	data, err := ReadBounded(path, maxConfigFile)
	if err != nil {
		return Config{}, fmt.Errorf("configuration: %w", err)
	}
	c, root, found := parse(data)
	if root != nil {
		dir, err := filepath.Abs(filepath.Dir(path))
		if err != nil {
			return Config{}, fmt.Errorf("configuration: %w", err)
		}
		if c.Node == "" && c.OneMachine() {
			c.Node = firstMember
		}
		if host, err := os.Hostname(); c.Node == "" && err == nil {
			c.Node = c.nodeOfHost(host)
		}
		misses := errors.Join(c.resolve(dir), c.Validate())
		if len(found) == 0 && misses == nil {
			misses = further(c)
		}
		for _, miss := range apart(misses) {
			found.add(lineOf(root, miss.Error()), "%v", miss)
		}
	}
	slices.SortStableFunc(found, func(a, b string) int { return lineIn(a) - lineIn(b) })
	switch len(found) {
	case 0:
		return c, nil
	case 1:
		return Config{}, fmt.Errorf("configuration %s: %s", path, found[0])
	}
	return Config{}, fmt.Errorf("configuration %s has %d errors:\n  %s", path, len(found), strings.Join(found, "\n  "))
}

// lineIn is the line that a fault names, or 0.
func lineIn(fault string) (line int) {
	_, _ = fmt.Sscanf(fault, "line %d:", &line)
	return line
}

func apart(err error) []error {
	joined, ok := err.(interface{ Unwrap() []error }) //nolint:errorlint // the outermost one is meant
	if !ok {
		return slices.DeleteFunc([]error{err}, func(err error) bool { return err == nil })
	}
	var all []error
	for _, one := range joined.Unwrap() {
		all = append(all, apart(one)...)
	}
	return all
}

// parse reads a configuration over the defaults. It also returns the text as a tree, which is nil if it is no YAML.
func parse(data []byte) (c Config, root *yaml.Node, found faults) {
	c = Default()
	if os.Getenv("container") != "" { // set by the image; "docker stop" kills a process after 10 s
		c.Stop.Drain = 3 * time.Second
	}
	root, err := yamlfile.Parse(data)
	if err != nil {
		return c, nil, faults{err.Error()}
	}
	found = decode(root, &c)
	return c, root, found
}

// Decode reads another YAML file by the rules of the configuration, which reject unknown keys. An empty file changes nothing.
func Decode[T any](data []byte, into *T) error {
	root, err := yamlfile.Parse(data)
	if errors.Is(err, yamlfile.ErrEmpty) {
		return nil
	}
	if err != nil {
		return err
	}
	if found := decode(root, into); len(found) > 0 {
		return errors.New(strings.Join(found, "; "))
	}
	return nil
}

func decode[T any](root *yaml.Node, into *T) (found faults) {
	found.check("", root, reflect.TypeFor[T]())
	if err := root.Decode(into); err != nil {
		found = append(found, plainTypes(err)...)
	}
	return found
}

var wrongType = regexp.MustCompile("^(line [0-9]+): cannot unmarshal !!\\w+ (?:`(.*)` )?into (.+)$")

// plainTypes replaces the Go types in the errors of the parser by plain words.
func plainTypes(err error) (all faults) {
	typed, ok := errors.AsType[*yaml.TypeError](err)
	if !ok {
		return faults{strings.TrimPrefix(err.Error(), "yaml: ")}
	}
	for _, text := range typed.Errors {
		if m := wrongType.FindStringSubmatch(text); m != nil {
			wanted := "text"
			if m[3] == "int" || m[3] == "int64" {
				wanted = "a whole number"
			}
			text = fmt.Sprintf("%s: expected %s, not %q", m[1], wanted, m[2])
		}
		all = append(all, text)
	}
	return all
}

// resolve makes the paths of a configuration absolute. It rejects those that a shell would change, since nothing is expanded here.
func (c *Config) resolve(dir string) error {
	paths := map[string]*string{
		"data_folder": &c.DataDir, "keys_folder": &c.KeysDir,
		"api.tls_cert_file": &c.API.TLSCertFile, "api.tls_key_file": &c.API.TLSKeyFile, "api.client_ca_file": &c.API.ClientCAFile,
	}
	for i := range c.IdentityProviders {
		at := fmt.Sprintf("identity_providers[%d].", i)
		paths[at+"ca_file"] = &c.IdentityProviders[i].CAFile
		paths[at+"jwks_file"] = &c.IdentityProviders[i].JWKSFile
		paths[at+"discovery_token_file"] = &c.IdentityProviders[i].DiscoveryTokenFile
		if k := c.IdentityProviders[i].Console; k != nil {
			paths[at+"console.client_secret_file"] = &k.ClientSecretFile
		}
	}
	for i := range c.AccessKeys {
		paths[fmt.Sprintf("access_keys[%d].secret_file", i)] = &c.AccessKeys[i].SecretFile
	}
	var errs []error
	for name, p := range paths {
		if strings.HasPrefix(*p, "~") || strings.HasPrefix(*p, "$") || strings.HasPrefix(*p, "%") {
			errs = append(errs, fmt.Errorf("%s: %s is not expanded as in a shell: write the full path, or ./%s if that is the literal name", name, *p, *p))
		}
		if *p != "" && !filepath.IsAbs(*p) {
			*p = filepath.Join(dir, *p)
		}
	}
	return errors.Join(errs...)
}

// nodeOfHost returns the peer that is named after the host, or else the only one whose address is on it. It returns "" if there is none.
func (c Config) nodeOfHost(host string) string {
	var names []string
	for _, p := range c.Cluster.Peers {
		if p.Name == host {
			return host
		}
		if strings.HasPrefix(p.Address, host+".") || strings.HasPrefix(p.Address, host+":") {
			names = append(names, p.Name)
		}
	}
	if len(names) != 1 {
		return ""
	}
	return names[0]
}
