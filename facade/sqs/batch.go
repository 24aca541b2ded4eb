package sqs

import "strings"

const maxEntries = 10

func isEntryID(id string) bool {
	return id != "" && len(id) <= 80 && !strings.ContainsFunc(id, func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && r != '_' && r != '-'
	})
}

// CheckBatch rejects a batch as a whole. id returns the id of an entry.
func CheckBatch[T any](all []T, id func(T) string) error {
	if len(all) == 0 {
		return Errorf(EmptyBatchRequest, "There should be at least one entry in the request.")
	}
	if len(all) > maxEntries {
		return tooManyEntries(len(all))
	}
	seen := make(map[string]bool)
	for _, one := range all {
		switch name := id(one); {
		case !isEntryID(name):
			return Errorf(InvalidBatchEntryId, "A batch entry id can only contain alphanumeric characters, hyphens and underscores. It can be at most 80 letters long.")
		case seen[name]:
			return Errorf(BatchEntryIdsNotDistinct, "Id %s repeated.", name)
		default:
			seen[name] = true
		}
	}
	return nil
}

func tooManyEntries(n int) error {
	return Errorf(TooManyEntriesInBatch, "Maximum number of entries per request are %d. You have sent %d.", maxEntries, n)
}

// Fail is the response for an entry of a batch.
func (e *Error) Fail(id string) Failed {
	return Failed{ID: id, Code: e.Code, Message: e.Message, SenderFault: e.Sender()}
}

// Wait is for how many seconds a receiver waits.
func (in ReceiveInput) Wait(a Attributes) (int, error) {
	const most = 20
	if n := in.WaitTimeSeconds; n != nil && (*n < 0 || *n > most) {
		return 0, Errorf(InvalidParameterValue, "Value %d for parameter WaitTimeSeconds is invalid. Reason: Must be >= 0 and <= %d, if provided.", *n, most)
	}
	return in.WaitTimeSeconds.Within(WaitTimeSeconds, 0, most, a.Number(WaitTimeSeconds))
}

// Within returns a number of a request, or the usual one if it is not given.
func (n *Int) Within(name string, least, limit, usual int) (int, error) {
	if n == nil {
		return usual, nil
	}
	if int(*n) < least || int(*n) > limit {
		return 0, Errorf(InvalidParameterValue, "Value %d for parameter %s is invalid. Reason: Must be between %d and %d, if provided.", *n, name, least, limit)
	}
	return int(*n), nil
}
