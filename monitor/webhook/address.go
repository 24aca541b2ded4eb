package webhook

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// ErrForbidden means that notifications may not be sent to the address.
var ErrForbidden = errors.New("the address is not allowed for webhooks (see monitoring.webhook_allow)")

// Allowed is a range of addresses that the operator allows. Public addresses are always allowed on port 443.
type Allowed struct {
	Network netip.Prefix
	Port    uint16 // 0 is any
	Plain   bool   // also http without TLS
}

// ParseAllowed reads "10.0.0.0/8", "10.1.2.3:8443" or "[fd00::]/8". "http://" before it sets Plain.
func ParseAllowed(s string) (a Allowed, err error) {
	rest, plain := strings.CutPrefix(s, "http://")
	a.Plain = plain
	if network, err := netip.ParsePrefix(strings.NewReplacer("[", "", "]", "").Replace(rest)); err == nil {
		a.Network = network.Masked()
		return a, nil
	}
	if ip, err := netip.ParseAddr(rest); err == nil {
		a.Network = netip.PrefixFrom(ip, ip.BitLen())
		return a, nil
	}
	host, port, err := net.SplitHostPort(rest)
	if err != nil {
		return a, fmt.Errorf("%q is not a network, an address or address:port", s)
	}
	ip, err := netip.ParseAddr(host)
	n, portErr := strconv.ParseUint(port, 10, 16)
	if err != nil || portErr != nil || n == 0 {
		return a, fmt.Errorf("%q is not a network, an address or address:port", s)
	}
	a.Network, a.Port = netip.PrefixFrom(ip, ip.BitLen()), uint16(n)
	return a, nil
}

func (a Allowed) covers(port uint16, plain bool) bool {
	return (a.Port == 0 || a.Port == port) && (a.Plain || !plain)
}

type guard struct{ allowed []Allowed }

// control returns a net.Dialer function that checks the resolved address, so other resolutions of the name do not matter.
func (g guard) control(plain bool) func(network, address string, _ syscall.RawConn) error {
	return func(_, address string, _ syscall.RawConn) error {
		at, err := netip.ParseAddrPort(address)
		if err != nil {
			return fmt.Errorf("%w: %q", ErrForbidden, address)
		}
		return g.check(at, plain)
	}
}

func (g guard) check(at netip.AddrPort, plain bool) error {
	ip := at.Addr().WithZone("").Unmap()
	for _, a := range g.allowed {
		if a.Network.Contains(ip) && a.covers(at.Port(), plain) {
			return nil
		}
	}
	if plain || at.Port() != 443 || at.Addr().Zone() != "" || !public(ip) {
		return ErrForbidden
	}
	return nil
}

// special are networks that are not part of the public Internet, although netip does not say so (RFC 6890 and its successors).
var special = []string{
	"0.0.0.0/8", "100.64.0.0/10", "192.0.0.0/24", "192.0.2.0/24", "192.31.196.0/24", "192.52.193.0/24",
	"192.88.99.0/24", "192.175.48.0/24", "198.18.0.0/15", "198.51.100.0/24", "203.0.113.0/24", "240.0.0.0/4",
	"64:ff9b::/96", "64:ff9b:1::/48", "100::/64", "2001::/23", "2001:db8::/32", "2002::/16", "3fff::/20", "5f00::/16", "fec0::/10",
}

func public(ip netip.Addr) bool {
	in := func(network string) bool { return netip.MustParsePrefix(network).Contains(ip) }
	if !ip.IsGlobalUnicast() || ip.IsPrivate() || ip.IsLoopback() || ip.IsLinkLocalUnicast() || ip.IsMulticast() || ip.Is4In6() || slices.ContainsFunc(special, in) {
		return false
	}
	// All public IPv6 addresses are in 2000::/3.
	return ip.Is4() || in("2000::/3")
}

// parse reads the URL of a webhook. It does not check the address.
func parse(raw string) (*url.URL, error) {
	u, err := url.Parse(raw)
	if err != nil || u.Host == "" || u.User != nil || u.Opaque != "" || u.Scheme != "https" && u.Scheme != "http" {
		return nil, ErrForbidden
	}
	return u, nil
}

// Check rejects URLs that can never be used: disallowed http, and forbidden literal addresses. Names are checked on connect.
func (s *Sender) Check(raw string) error {
	u, err := parse(raw)
	if err != nil {
		return err
	}
	plain := u.Scheme == "http"
	if plain && !slices.ContainsFunc(s.guard.allowed, func(a Allowed) bool { return a.Plain }) {
		return errors.New("https is required")
	}
	port := uint64(443)
	if plain {
		port = 80
	}
	if p := u.Port(); p != "" {
		if port, err = strconv.ParseUint(p, 10, 16); err != nil {
			return ErrForbidden
		}
	}
	if ip, err := netip.ParseAddr(u.Hostname()); err == nil {
		return s.guard.check(netip.AddrPortFrom(ip, uint16(port)), plain)
	}
	return nil
}
