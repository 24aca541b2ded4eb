package sqs

import "testing"

func TestEncryptedDisksAreReported(t *testing.T) {
	if a := (Attributes{}).WithEncryption(true); a[managedEncryption] != "true" || a.Warnings(true) != nil {
		t.Errorf("got %v with the warnings %v", a, a.Warnings(true))
	}
	if a := (Attributes{managedEncryption: "false"}).WithEncryption(true); a[managedEncryption] != "false" {
		t.Errorf("the client's value is replaced: %v", a)
	}
}
