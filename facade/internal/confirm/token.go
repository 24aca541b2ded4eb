package confirm

import (
	"encoding/hex"
	"fmt"
	"time"

	"dms/mapping/dms"
)

// maxToken is longer than any valid token.
const maxToken = 1024

func (s *Service) newToken(group dms.GroupRef, expires time.Time) string {
	plain := fmt.Appendln(nil, group.Project, group.Queue, group.Group, expires.Unix())
	return hex.EncodeToString(s.tokens.Append(nil, plain, nil))
}

// OpenToken returns the subscription of an authentic token that has not expired. It does no I/O.
func (s *Service) OpenToken(token string) (group dms.GroupRef, valid bool) {
	if len(token) > maxToken {
		return group, false
	}
	box, err := hex.DecodeString(token)
	if err != nil {
		return group, false
	}
	plain, err := s.tokens.Open(box, nil)
	if err != nil {
		return group, false
	}
	var expires int64
	_, err = fmt.Sscan(string(plain), &group.Project, &group.Queue, &group.Group, &expires)
	return group, err == nil && s.o.Now().Unix() < expires
}
