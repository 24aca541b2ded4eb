package accesskey

import (
	"fmt"

	"dms/tenancy"
)

// VerifyBasic is VerifySecret for HTTP Basic authentication. The key must have opted in. That it can only send is checked again
// here, because a node of an older version may have added permissions.
func (v *Verifier) VerifyBasic(keyID, secret, source string) (tenancy.Identity, error) {
	id, _, err := v.VerifySecret(keyID, secret, source)
	if err != nil {
		return tenancy.Identity{}, err
	}
	key, _ := v.o.Keys.AccessKey(keyID)
	if !key.BasicAuth {
		v.o.Fresh() // another node may just have changed the key
		key, _ = v.o.Keys.AccessKey(keyID)
	}
	if !key.BasicAuth || !key.scope().SendOnly() {
		return tenancy.Identity{}, fmt.Errorf("%w: access key %s does not allow Basic authentication", tenancy.ErrUnauthenticated, keyID)
	}
	return key.identity(id.KeyGeneration), nil
}
