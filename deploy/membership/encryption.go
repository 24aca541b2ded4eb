package membership

import (
	"context"

	"dms/tenancy/base/errcode"
)

// Encrypted reports whether this node encrypts its data at rest, and no other member has reported that it does not.
func (p *Tracker) Encrypted() bool {
	encrypted, _ := p.encryption()
	return encrypted
}

// ConfirmEncrypted reports whether every member encrypts its data at rest. It fails if a member has never reported its setting.
func (p *Tracker) ConfirmEncrypted(ctx context.Context) (bool, error) {
	encrypted, unknown := p.encryption()
	if p.o.Encrypted && (!encrypted || unknown != "") { // the last report may predate a restart
		p.Poll(ctx)
		encrypted, unknown = p.encryption()
	}
	if encrypted && unknown != "" {
		return false, errcode.Errorf(errcode.Unavailable, "cannot confirm that every node encrypts its data, because one is down or not upgraded yet; retry later")
	}
	return encrypted, nil
}

// encryption returns the result of Encrypted, and a member whose setting is unknown, if there is one.
func (p *Tracker) encryption() (encrypted bool, unknown string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	encrypted = p.o.Encrypted
	for _, name := range p.o.Nodes.Members.Names() {
		if name == p.o.Nodes.Name {
			continue
		}
		reported, known := p.encrypted[name]
		if !known {
			unknown = name
		}
		encrypted = encrypted && (reported || !known)
	}
	return encrypted, unknown
}
