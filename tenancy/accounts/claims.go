package accounts

import (
	"crypto/hkdf"
	"crypto/sha256"
	"fmt"

	"dms/tenancy"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"
)

const (
	connsPerNode = 24 // much more than needed; it only stops a leak
	// serviceStreams are the streams of a project that are not queues: control records, the
	// state of groups, dead letters, delayed messages, copied messages and the audit trail.
	serviceStreams = 6
	// consumersPerStream is enough for the groups of a queue and their temporary readers.
	consumersPerStream = 320
	maxAckPending      = 20_000
	maxPayload         = 2<<20 + 256<<10
)

// accountKeys are derived from the master secret and never stored. So every node can open every account.
type accountKeys struct {
	public  string
	signing nkeys.KeyPair // signs users with the permissions in the account
}

func (a *Accounts) derive(id tenancy.ProjectID) (accountKeys, error) {
	if id != Control {
		if _, err := tenancy.ParseProjectID(string(id)); err != nil {
			return accountKeys{}, err
		}
	}
	identity, err := a.pair("dms account " + string(id))
	if err != nil {
		return accountKeys{}, err
	}
	defer identity.Wipe()
	public, err := identity.PublicKey()
	if err != nil {
		return accountKeys{}, fmt.Errorf("derive account key: %w", err)
	}
	signing, err := a.pair("dms account signing " + string(id))
	if err != nil {
		return accountKeys{}, err
	}
	return accountKeys{public: public, signing: signing}, nil
}

func (a *Accounts) pair(info string) (nkeys.KeyPair, error) {
	raw, err := hkdf.Key(sha256.New, a.opts.Master, nil, info, 32)
	if err != nil {
		return nil, fmt.Errorf("derive account key: %w", err)
	}
	return nkeys.FromRawSeed(nkeys.PrefixByteAccount, raw)
}

// Token returns a project's account as Provision creates it, and the cluster's name for it. It sends nothing, and uses only the options'
// keys and node count, so it can restore a lost account.
func Token(o Options, p tenancy.Project) (public, token string, err error) {
	a := &Accounts{opts: o}
	k, err := a.derive(p.ID)
	if err != nil {
		return "", "", err
	}
	c, err := a.claims(p, k)
	if err != nil {
		return "", "", err
	}
	if token, err = c.Encode(o.Signing); err != nil {
		return "", "", fmt.Errorf("sign account: %w", err)
	}
	return k.public, token, nil
}

func (a *Accounts) claims(p tenancy.Project, k accountKeys) (*jwt.AccountClaims, error) {
	signing, err := k.signing.PublicKey()
	if err != nil {
		return nil, fmt.Errorf("read account signing key: %w", err)
	}
	maxStreams := p.Limits.Queues + serviceStreams
	if p.PubSub {
		maxStreams += tenancy.HighestTopicLimit // existing topics must still resume after their limit was lowered
	}
	c := jwt.NewAccountClaims(k.public)
	c.Name = string(p.ID)
	c.Limits = jwt.OperatorLimits{
		NatsLimits: jwt.NatsLimits{Subs: jwt.NoLimit, Data: jwt.NoLimit, Payload: maxPayload},
		AccountLimits: jwt.AccountLimits{
			Conn: int64(connsPerNode * a.opts.Nodes), LeafNodeConn: 0, Imports: 0, Exports: 0, DisallowBearer: true,
		},
		JetStreamTieredLimits: jwt.JetStreamTieredLimits{
			"R3": {
				DiskStorage: p.Limits.Footprint(),
				Streams:     int64(maxStreams),
				Consumer:    consumersPerStream, MaxAckPending: maxAckPending,
			},
			// Watches and ordered consumers have one replica even on a replicated stream. This tier admits them, but no stream bytes.
			"R1": {Streams: 1, Consumer: consumersPerStream, MaxAckPending: maxAckPending, MaxBytesRequired: true},
		},
	}
	scope := jwt.NewUserScope()
	scope.Key, scope.Role = signing, "dms"
	scope.Template.Permissions = permissions(p.ID)
	c.SigningKeys.AddScopedSigner(scope)
	return c, nil
}

// permissions returns the permissions of every connection to a project's account. In the service's own
// account the nodes also send each other requests, and write to streams.
func permissions(id tenancy.ProjectID) jwt.Permissions {
	p := jwt.Permissions{
		Pub: jwt.Permission{Allow: jwt.StringList{
			"q.>", "n.>", "dly.>", "due.>", "dead.>", // messages
			"audit", // the audit trail
			"$JS.API.>", "$JS.ACK.>", "$JS.FC.>", "$KV.>", "$JS.SNAPSHOT.RESTORE.>",
		}},
		Sub: jwt.Permission{Allow: jwt.StringList{
			"_INBOX.>", "wake.>",
			"$JS.EVENT.ADVISORY.CONSUMER.MSG_TERMINATED.>", // deliveries that JetStream settles by itself
			"$JS.EVENT.ADVISORY.*.LEADER_ELECTED.>",        // leader changes
		}},
	}
	if id == Control {
		p.Pub.Allow = append(p.Pub.Allow, "node.>", "log.>")
		p.Sub.Allow = append(p.Sub.Allow, "node.>")
	}
	return p
}
