package webhook

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"
)

const (
	// connectTimeout covers resolving, dialling and the handshake, which net/http continues after their request has ended.
	connectTimeout = 10 * time.Second
	// maxAddresses is how many allowed addresses of a host are tried.
	maxAddresses = 4
)

var (
	errNoAddress = errors.New("the host has no allowed address (see targets.allow)")
	errHandshake = errors.New("the TLS handshake failed")
)

// connector connects to allowed addresses. It dials the IP address that it has checked, which prevents DNS rebinding.
type connector struct {
	guard   guard
	tls     *tls.Config
	resolve func(ctx context.Context, host string) ([]netip.Addr, error)
	dial    func(ctx context.Context, to netip.AddrPort) (net.Conn, error)
}

func systemResolve(ctx context.Context, host string) ([]netip.Addr, error) {
	return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
}

func systemDial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", to.String())
}

func (c *connector) connectPlain(ctx context.Context, _, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	return c.connect(ctx, address, true)
}

func (c *connector) connectTLS(ctx context.Context, _, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	conn, err := c.connect(ctx, address, false)
	if err != nil {
		return nil, err
	}
	config := c.tls.Clone()
	config.ServerName, _, _ = net.SplitHostPort(address) // connect has parsed it
	secure := tls.Client(conn, config)
	if err := secure.HandshakeContext(ctx); err != nil {
		_ = conn.Close()
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		return nil, errHandshake
	}
	return secure, nil
}

func (c *connector) connect(ctx context.Context, address string, plain bool) (conn net.Conn, err error) {
	all := c.allowedAddresses(ctx, address, plain)
	if len(all) == 0 {
		return nil, errNoAddress
	}
	for _, to := range all {
		// An address that drops packets must leave time for the others.
		share, cancel := context.WithTimeout(ctx, connectTimeout/time.Duration(len(all)))
		conn, err = c.dial(share, to)
		if cancel(); err == nil {
			break
		}
	}
	return conn, err
}

// allowedAddresses treats an unknown name like a forbidden one, so that tenants cannot discover internal names.
func (c *connector) allowedAddresses(ctx context.Context, address string, plain bool) []netip.AddrPort {
	host, portText, _ := net.SplitHostPort(address)
	port, err := strconv.ParseUint(portText, 10, 16)
	if err != nil {
		return nil
	}
	ips := literalAddresses(host)
	if ips == nil {
		ips, _ = c.resolve(ctx, host)
	}
	var v4, v6 []netip.AddrPort
	for _, ip := range ips {
		switch to := netip.AddrPortFrom(ip.Unmap(), uint16(port)); {
		case c.guard.check(to, plain) != nil:
		case to.Addr().Is4():
			v4 = append(v4, to)
		default:
			v6 = append(v6, to)
		}
	}
	// Each family keeps its share of the attempts, in case the node can reach only one.
	v4 = v4[:min(len(v4), max(maxAddresses/2, maxAddresses-len(v6)))]
	return slices.Concat(v4, v6[:min(len(v6), maxAddresses-len(v4))])
}
