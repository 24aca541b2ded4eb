package export

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"

	"dms/tenancy/base/textfile"
	"dms/tenancy/base/tlsreload"
)

const otlpPrefix = "OTEL_EXPORTER_OTLP_"

// A signal is named as in the variables.
type signal string

const (
	metrics signal = "METRICS"
	traces  signal = "TRACES"
)

// The protocols of OTLP.
const (
	protocolGRPC     = "grpc"
	protocolProtobuf = "http/protobuf"
	protocolJSON     = "http/json"
)

// Destination is the collector of one signal.
type Destination struct {
	Protocol string
	// Endpoint is a URL, or a gRPC target. It has no credentials.
	Endpoint string

	tls     *tlsreload.Config // nil for plaintext
	headers map[string]string
}

// option returns the name and value of an exporter option. The signal's own variable overrides the general one.
func (e *environment) option(s signal, suffix string) (name, value string) {
	general, own := otlpPrefix+suffix, otlpPrefix+string(s)+"_"+suffix
	if value = e.get(general); e.get(own) == "" {
		return general, value
	}
	return own, e.get(own)
}

// parseOption is option for a parsed value. An invalid value counts as unset.
func (e *environment) parseOption(s signal, suffix string, p parser) (name, value string) {
	general, own := otlpPrefix+suffix, otlpPrefix+string(s)+"_"+suffix
	value = e.parse(general, p)
	if override := e.parse(own, p); override != "" {
		return own, override
	}
	return general, value
}

// destination returns nil if the signal is not pushed. Pushing needs an endpoint or an explicit "otlp": with the
// specification's default, every node without a local collector would log failures.
func (e *environment) destination(s signal) *Destination {
	known := []string{"otlp", "none"}
	if s == metrics {
		known = append(known, "prometheus") // which is always served
	}
	exporters := e.list("OTEL_"+string(s)+"_EXPORTER", known...)
	d := &Destination{Protocol: e.protocol(s), headers: e.headers(s)}
	config, tlsVariables := e.tlsConfig(s)
	insecureName, insecure := e.parseOption(s, "INSECURE", oneOf("true", "false"))
	name, endpoint := e.option(s, "ENDPOINT")
	if !slices.Contains(exporters, "otlp") && (len(exporters) > 0 || endpoint == "") {
		return nil
	}
	var plaintext bool
	var err error
	if d.Protocol == protocolGRPC {
		d.Endpoint, plaintext, err = grpcTarget(cmp.Or(endpoint, "http://localhost:4317"), insecure == "true")
	} else {
		d.Endpoint, plaintext, err = httpURL(cmp.Or(endpoint, "http://localhost:4318"), s, name == otlpPrefix+"ENDPOINT")
	}
	if err != nil {
		// Another endpoint must not take its place: it would receive the headers that are meant for this one.
		e.report(name, "%s are not pushed: %v", strings.ToLower(string(s)), err)
		return nil
	}
	if u, err := url.Parse(endpoint); err == nil && d.Endpoint != endpoint && (u.User != nil || u.RawQuery != "") {
		e.report(name, "the URL's user name, password and query are ignored; put credentials in %sHEADERS", otlpPrefix)
	}
	if insecure != "" && insecure != strconv.FormatBool(plaintext) {
		e.report(insecureName, "ignored: the endpoint's scheme decides whether TLS is used")
	}
	if !plaintext {
		d.tls = e.reloading(s, config, tlsVariables)
		return d
	}
	for _, name := range tlsVariables {
		e.report(name, "ignored for an endpoint that does not use TLS")
	}
	return d
}

func (e *environment) protocol(s signal) string {
	name, protocol := e.parseOption(s, "PROTOCOL", oneOf(protocolGRPC, protocolProtobuf, protocolJSON))
	if protocol == protocolJSON && s == metrics {
		e.report(name, "%s is not supported for metrics; they use %s", protocolJSON, protocolProtobuf)
		return protocolProtobuf
	}
	return cmp.Or(protocol, protocolProtobuf)
}

func (e *environment) headers(s signal) map[string]string {
	name, list := e.option(s, "HEADERS")
	if list == "" {
		return nil
	}
	headers := make(map[string]string)
	for i, entry := range strings.Split(list, ",") {
		if key, value, err := parseHeader(entry); err != nil {
			e.report(name, "entry %d is ignored: it %v", i+1, err)
		} else {
			headers[key] = value
		}
	}
	return headers
}

// tlsConfig also returns the variables that it has used.
func (e *environment) tlsConfig(s signal) (config *tls.Config, used []string) {
	config = &tls.Config{MinVersion: tls.VersionTLS12}
	if name, file := e.option(s, "CERTIFICATE"); file != "" {
		pool := x509.NewCertPool()
		if text, err := readFile(file); err != nil {
			e.report(name, "ignored: %v", err)
		} else if !pool.AppendCertsFromPEM(text) {
			e.report(name, "ignored: the file contains no PEM certificate")
		} else {
			config.RootCAs, used = pool, append(used, name)
		}
	}
	certName, certFile := e.option(s, "CLIENT_CERTIFICATE")
	keyName, keyFile := e.option(s, "CLIENT_KEY")
	if certFile == "" && keyFile == "" {
		return config, used
	}
	cert, certErr := readFile(certFile)
	key, keyErr := readFile(keyFile)
	pair, err := tls.X509KeyPair(cert, key)
	switch {
	case keyFile == "":
		e.report(certName, "ignored: %s is not set", keyName)
	case certFile == "":
		e.report(keyName, "ignored: %s is not set", certName)
	case certErr != nil:
		e.report(certName, "ignored: %v", certErr)
	case keyErr != nil:
		e.report(keyName, "ignored: %v", keyErr)
	case err != nil:
		e.report(certName, "ignored with %s: %v", keyName, err)
	default:
		config.Certificates, used = []tls.Certificate{pair}, append(used, certName, keyName)
	}
	return config, used
}

// reloading returns a configuration that follows the files of the variables that tlsConfig has used.
func (e *environment) reloading(s signal, initial *tls.Config, used []string) *tlsreload.Config {
	var variables, paths []string
	for _, name := range used {
		variables, paths = append(variables, name+"="+e.values[name]), append(paths, e.values[name])
	}
	return tlsreload.New(initial, func() (*tls.Config, error) {
		again := newEnvironment(variables)
		config, _ := again.tlsConfig(s)
		if len(again.problems) > 0 {
			return nil, errors.New(again.problems[0].Reason)
		}
		return config, nil
	}, paths...)
}

// readFile leaves the name out of its error, because a common mistake is to put the key itself into the variable.
func readFile(name string) ([]byte, error) {
	text, err := textfile.ReadPEMFile(name)
	if path, ok := errors.AsType[*os.PathError](err); ok {
		return nil, errors.New("cannot read the file: " + path.Err.Error())
	}
	return text, err
}

// parseURL keeps the scheme, host, port and path of an endpoint. Its error does not quote the URL, which can hold a password.
func parseURL(endpoint string) (*url.URL, error) {
	u, err := url.Parse(endpoint)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.Port() != "" && !validPort(u.Port()) {
		return nil, errors.New("the value is not an http or https URL")
	}
	return &url.URL{Scheme: u.Scheme, Host: u.Host, Path: u.Path}, nil
}

func validPort(port string) bool {
	n, err := strconv.ParseUint(port, 10, 16)
	return err == nil && n > 0
}

// httpURL appends the signal's path to a base URL, and leaves another URL as it is.
func httpURL(endpoint string, s signal, base bool) (address string, plaintext bool, err error) {
	u, err := parseURL(endpoint)
	if err != nil {
		return "", false, err
	}
	if base {
		u.Path = strings.TrimSuffix(u.Path, "/") + "/v1/" + strings.ToLower(string(s))
	}
	u.Path = cmp.Or(u.Path, "/")
	return u.String(), u.Scheme == "http", nil
}

// grpcTarget accepts a URL, whose scheme overrides insecure, or a target in gRPC's own syntax.
func grpcTarget(endpoint string, insecure bool) (target string, plaintext bool, err error) {
	if u, err := parseURL(endpoint); err == nil {
		port := cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme])
		return net.JoinHostPort(u.Hostname(), port), u.Scheme == "http", nil
	}
	host, port, err := net.SplitHostPort(endpoint)
	switch {
	case strings.HasPrefix(endpoint, "unix:"), strings.HasPrefix(endpoint, "unix-abstract:"):
		return endpoint, true, nil
	case strings.ContainsAny(endpoint, "@ "):
	case strings.HasPrefix(endpoint, "dns:/"), err == nil && host != "" && validPort(port) && !strings.Contains(host, "/"):
		return endpoint, insecure, nil
	}
	return "", false, errors.New("the value is not an http or https URL, host:port, or a dns: or unix: target")
}
