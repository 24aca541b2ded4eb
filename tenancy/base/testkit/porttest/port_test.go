package porttest

import (
	"net"
	"testing"
)

// Among 200 ports chosen by chance alone, some ten would come twice.
func TestNoAddressIsGivenTwiceAndEachIsFree(t *testing.T) {
	seen := map[string]bool{}
	for _, address := range Addresses(t, 200) {
		if seen[address] {
			t.Errorf("%s was given twice", address)
		}
		seen[address] = true
		l, err := net.Listen("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		l.Close()
	}
}
