package enginetest

import "testing"

func TestAProjectIsProvisionedWhenAMajorityAnswersAgain(t *testing.T) {
	t.Parallel()
	c, p := Start(t), NewProject()
	account, err := c.Accounts().ID(p.ID)
	if err != nil {
		t.Fatal(err)
	}
	c.Kill(1)
	c.Kill(2)
	asked, err := c.systems[0].SubscribeSync("$SYS.REQ.ACCOUNT." + account + ".CLAIMS.LOOKUP")
	if err != nil {
		t.Fatal(err)
	}
	provisioned := make(chan error, 1)
	go func() { provisioned <- c.ProvisionVia(t.Context(), 0, p) }()
	if _, err := asked.NextMsg(within); err != nil { // only one member hears this attempt
		t.Fatal(err)
	}
	if err := c.Trio().Restart(1); err != nil {
		t.Fatal(err)
	}
	if err := <-provisioned; err != nil {
		t.Fatal(err)
	}
	if exists, err := c.Accounts().Exists(t.Context(), p.ID); err != nil || !exists {
		t.Errorf("the account exists: %v, %v, want true", exists, err)
	}
}
