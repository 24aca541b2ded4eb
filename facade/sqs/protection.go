package sqs

import (
	"context"
	"maps"
	"strconv"
	"strings"
)

// Encryption describes the cluster's encryption at rest. The zero value is a cluster without it.
type Encryption struct {
	// Active reports whether stored messages are encrypted. It must not block.
	Active func() bool
	// Confirm reports whether every node encrypts them. It fails if a node's setting is unknown.
	Confirm func(context.Context) (bool, error)
	// Simulated accepts and reports encryption attributes without encryption, so that dms dev runs the setup of production.
	Simulated bool
}

func (e Encryption) active() bool { return e.Active != nil && e.Active() }

// Check rejects a request for encryption that the cluster lacks. stored are the present attributes of the queue or topic, whose
// values a request may always repeat.
func (e Encryption) Check(ctx context.Context, stored, wanted Attributes) error {
	var name string
	switch {
	case e.Simulated:
		return nil
	case strings.EqualFold(wanted[managedEncryption], "true") && stored[managedEncryption] != "true":
		name = managedEncryption
	case wanted[kmsKey] != "" && wanted[kmsKey] != stored[kmsKey]:
		name = kmsKey
	default:
		return nil
	}
	if e.Confirm != nil {
		if encrypted, err := e.Confirm(ctx); encrypted || err != nil {
			return err
		}
	}
	return Errorf(InvalidAttributeValue, "%s requires encryption at rest, which this cluster lacks. Remove the attribute, or ask the operator to set disk.encrypted or disk.encrypted_volume on every node.", name)
}

// Effective returns the attributes without those that claim encryption which the cluster lacks. An earlier version or another
// cluster may have accepted them.
func (e Encryption) Effective(a Attributes) Attributes {
	if e.Simulated || e.active() {
		return a
	}
	all := maps.Clone(a)
	delete(all, kmsKey)
	delete(all, kmsReuse)
	if all[managedEncryption] == "true" {
		all[managedEncryption] = "false"
	}
	return all
}

// Describe is Effective for GetQueueAttributes, which always reports SqsManagedSseEnabled.
func (e Encryption) Describe(a Attributes) Attributes {
	all := Attributes{managedEncryption: strconv.FormatBool(e.active())}
	maps.Copy(all, e.Effective(a))
	return all
}

// Warnings describes each attribute that promises a protection which the service does not provide.
func (a Attributes) Warnings(e Encryption) (all []string) {
	if a[Policy] != "" {
		all = append(all, "Policy is stored but not enforced: use access key permissions to restrict access")
	}
	const unencrypted = " is stored but not enforced: the cluster has neither disk.encrypted nor disk.encrypted_volume"
	switch {
	case a[kmsKey] != "" && e.active():
		all = append(all, "KmsMasterKeyId is stored but not used: the cluster encrypts messages with its own key")
	case a[kmsKey] != "":
		all = append(all, kmsKey+unencrypted)
	case a[managedEncryption] == "true" && !e.active():
		all = append(all, managedEncryption+unencrypted)
	}
	return all
}
