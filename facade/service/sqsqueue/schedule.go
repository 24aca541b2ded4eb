package sqsqueue

import (
	"maps"
	"strconv"
	"strings"
	"time"

	"dms/facade/aws/awserr"
	"dms/mapping/domain"
	"dms/tenancy/base/textfile"
)

// The message attributes with which SQS and SNS clients schedule a message.
const (
	DeliverAt = "DMS.DeliverAt" // a time in RFC 3339
	Delay     = "DMS.Delay"     // seconds, or a duration such as 30d
)

// reservedPrefix starts the names of attributes that are instructions to DMS. Other names with it are rejected, in any case,
// so that a misspelled instruction is not ignored.
const reservedPrefix = "DMS."

// IsReserved reports whether an attribute's name starts with "DMS.", in any case.
func IsReserved(name string) bool {
	return len(name) >= len(reservedPrefix) && strings.EqualFold(name[:len(reservedPrefix)], reservedPrefix)
}

// TakeSchedule moves a scheduling attribute from the content to m, so that a consumer that resends the message does not delay it again.
func (c *Content) TakeSchedule(m *domain.Message, fifo bool) error {
	at, hasAt := c.Attributes[DeliverAt]
	delay, hasDelay := c.Attributes[Delay]
	var err error
	switch {
	case !hasAt && !hasDelay:
		return nil
	case fifo:
		return awserr.Errorf(awserr.InvalidParameterValue, "The message attributes %s and %s are not valid for FIFO queues and topics.", DeliverAt, Delay)
	case hasAt && hasDelay || m.Delay > 0:
		return awserr.Errorf(awserr.InvalidParameterValue, "Only one of DelaySeconds, %s and %s can be given.", DeliverAt, Delay)
	case hasAt:
		if !m.Schedule(at.Text()) {
			return awserr.Errorf(awserr.InvalidParameterValue, "The message attribute %s must be %s.", DeliverAt, domain.ScheduleRule)
		}
	default:
		text := delay.Text()
		if _, err := strconv.Atoi(text); err == nil {
			text += "s"
		}
		if m.Delay, err = textfile.ParseDuration(text); err != nil || m.Delay < 0 || m.Delay > domain.MaxDelay {
			return awserr.Errorf(awserr.InvalidParameterValue, "The message attribute %s must be a number of seconds or a duration such as 90m, up to %dd.", Delay, domain.MaxDelay/(24*time.Hour))
		}
		m.NoDelay = m.Delay == 0
	}
	c.Attributes = maps.Clone(c.Attributes) // the response has the MD5 of all
	delete(c.Attributes, DeliverAt)
	delete(c.Attributes, Delay)
	return nil
}
