package sqsqueue

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"path"
	"regexp"
	"strings"

	"dms/facade/aws/awserr"
	"dms/mapping/domain"
	"dms/tenancy"
)

// FIFO ends the names of queues that keep an order.
const FIFO = ".fifo"

var queueName = regexp.MustCompile(`^[A-Za-z0-9_-]{1,80}$`)

// CheckName rejects names that a queue cannot have.
func CheckName(name string, fifo bool) error {
	plain, ends := strings.CutSuffix(name, FIFO)
	switch {
	case len(name) > 80 || !queueName.MatchString(plain):
		return awserr.Errorf(awserr.InvalidParameterValue, "Can only include alphanumeric characters, hyphens, or underscores. 1 to 80 in length")
	case ends && !fifo:
		return awserr.Errorf(awserr.InvalidParameterValue, "The name of a standard queue cannot end with .fifo")
	case fifo && !ends:
		return awserr.Errorf(awserr.InvalidParameterValue, "The name of a FIFO queue can only include alphanumeric characters, hyphens, or underscores, must end with .fifo suffix and be 1 to 80 in length.")
	}
	return nil
}

// Account is the number by which SQS clients know a project: 12 digits.
func Account(project string) string {
	sum := sha256.Sum256([]byte("sqs account " + project))
	return fmt.Sprintf("%012d", binary.BigEndian.Uint64(sum[:])%1_000_000_000_000)
}

// IsAccount reports whether a text has the form of an account number.
func IsAccount(text string) bool { return len(text) == 12 && strings.Trim(text, "0123456789") == "" }

// URL is the address of a queue. base is the scheme and the host of the service.
func URL(base, account, name string) string { return base + "/" + account + "/" + name }

// ARN names a queue for policies.
func ARN(region, account, name string) string {
	return "arn:aws:sqs:" + region + ":" + account + ":" + name
}

// QueueOf reads which queue a request means, by a URL, a path or the name alone, which has no account. Only the last two parts count,
// since clients may reach the service by another name.
func QueueOf(url string) (account, name string, err error) {
	parent, name := path.Split(strings.TrimSuffix(url, "/"))
	if name == "" {
		return "", "", awserr.Errorf(awserr.InvalidAddress, "The address %s is not valid for this endpoint.", url)
	}
	if parent != "" {
		account = path.Base(parent)
	}
	return account, name, nil
}

// AccountOfARN returns the account number in an ARN, or "".
func AccountOfARN(arn string) string {
	if parts := strings.SplitN(arn, ":", 6); len(parts) == 6 && parts[0] == "arn" {
		return parts[4]
	}
	return ""
}

// QueueOfARN reads the name of a queue of the account. Any region will do, since clients put in the one they are set to.
func QueueOfARN(account, arn string) (name string, ok bool) {
	parts := strings.SplitN(arn, ":", 7)
	if len(parts) != 6 || parts[0] != "arn" || parts[2] != "sqs" || parts[4] != account || parts[5] == "" {
		return "", false
	}
	return parts[5], true
}

// InAccount replaces the account number of all queue ARNs in a text.
func InAccount(text, account string) string {
	return domain.QueueARNPrefix.ReplaceAllString(text, "${1}"+account+":")
}

// ARNPrefixes returns the queue ARNs in a text, without their queue names.
func ARNPrefixes(text string) []string { return domain.QueueARNPrefix.FindAllString(text, -1) }

// Accounts holds the account numbers that replace those derived from project IDs. It is nil except in development.
type Accounts map[tenancy.ProjectID]string

// Of returns the account number of a project.
func (a Accounts) Of(project tenancy.ProjectID) string {
	return cmp.Or(a[project], Account(string(project)))
}
