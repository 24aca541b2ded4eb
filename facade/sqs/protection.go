package sqs

import (
	"maps"
	"strconv"
)

// WithEncryption returns the attributes with SqsManagedSseEnabled reporting whether the disks are encrypted, unless a client
// has set it.
func (a Attributes) WithEncryption(encrypted bool) Attributes {
	all := Attributes{managedEncryption: strconv.FormatBool(encrypted)}
	maps.Copy(all, a)
	return all
}

// Warnings describes each attribute that promises a protection which the service does not provide.
func (a Attributes) Warnings(encrypted bool) (all []string) {
	if a[Policy] != "" {
		all = append(all, "Policy is stored but not enforced: use access key permissions to restrict access")
	}
	if a[kmsKey] != "" {
		all = append(all, "KmsMasterKeyId is stored but not enforced: messages are not encrypted with this key")
	}
	if a[managedEncryption] == "true" && !encrypted {
		all = append(all, "SqsManagedSseEnabled is stored but not enforced: the disk.encrypted setting is off")
	}
	return all
}
