package sqsqueue

import (
	"cmp"
	"encoding/json"
	"encoding/xml"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"dms/facade/aws/awserr"
	"dms/mapping/domain"
)

// Attributes are the attributes of a queue, a topic or a received message.
type Attributes map[string]string

func (a Attributes) MarshalXML(e *xml.Encoder, start xml.StartElement) error {
	return encodeMap(e, start, a, "Name")
}

// Tags are the resource tags of a queue or a topic.
type Tags map[string]string

func (t Tags) MarshalXML(e *xml.Encoder, start xml.StartElement) error {
	return encodeMap(e, start, t, "Key")
}

func encodeMap[V any](e *xml.Encoder, start xml.StartElement, all map[string]V, key string) error {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		err := cmp.Or(
			e.EncodeToken(start),
			e.EncodeElement(name, xml.StartElement{Name: xml.Name{Local: key}}),
			e.EncodeElement(all[name], xml.StartElement{Name: xml.Name{Local: "Value"}}),
			e.EncodeToken(start.End()),
		)
		if err != nil {
			return err
		}
	}
	return nil
}

// The attributes of a queue are kept as they were set, since clients wait until they read what they have set.

// Names of attributes.
const (
	DelaySeconds        = "DelaySeconds"
	MaximumMessageSize  = "MaximumMessageSize"
	RetentionPeriod     = "MessageRetentionPeriod"
	WaitTimeSeconds     = "ReceiveMessageWaitTimeSeconds"
	VisibilityTimeout   = "VisibilityTimeout"
	RedrivePolicy       = "RedrivePolicy"
	RedriveAllowPolicy  = "RedriveAllowPolicy"
	Policy              = "Policy"
	kmsKey              = "KmsMasterKeyId"
	kmsReuse            = "KmsDataKeyReusePeriodSeconds"
	managedEncryption   = "SqsManagedSseEnabled"
	FifoQueue           = "FifoQueue"
	ContentDedupe       = "ContentBasedDeduplication"
	DeduplicationScope  = "DeduplicationScope"
	throughputLimit     = "FifoThroughputLimit"
	MaxBytes            = domain.SQSMaxBytes // of queues and topics
	QueueID             = "DMS.QueueId"      // only returned by name
	Groups              = "DMS.Groups"       // see UnreachedGroup
	QueueArn            = "QueueArn"
	CreatedTimestamp    = "CreatedTimestamp"
	LastModified        = "LastModifiedTimestamp"
	ApproximateVisible  = "ApproximateNumberOfMessages"
	ApproximateInFlight = "ApproximateNumberOfMessagesNotVisible"
	ApproximateDelayed  = "ApproximateNumberOfMessagesDelayed"
)

// numbers are the attributes that are whole numbers, with their range and default.
var numbers = map[string]struct{ least, most, usual int }{
	DelaySeconds: {0, 900, 0}, MaximumMessageSize: {1024, 1048576, 1048576}, RetentionPeriod: {60, 1209600, 345600},
	WaitTimeSeconds: {0, 20, 0}, VisibilityTimeout: {0, 43200, 30}, kmsReuse: {60, 86400, 300},
}

// choices are those that have one of a few values, the default first.
var choices = map[string][]string{
	managedEncryption: {"true", "false"}, ContentDedupe: {"false", "true"},
	DeduplicationScope: {"queue", "messageGroup"}, throughputLimit: {"perQueue", "perMessageGroupId"},
}

var (
	fifoOnly = []string{ContentDedupe, DeduplicationScope, throughputLimit}
	readOnly = []string{QueueID, Groups, QueueArn, CreatedTimestamp, LastModified, ApproximateVisible, ApproximateInFlight, ApproximateDelayed}
	texts    = []string{RedrivePolicy, RedriveAllowPolicy, Policy, kmsKey}
)

// Set returns the attributes of a queue after a change. created means that the queue is new, so that its kind can be chosen.
func (a Attributes) Set(change Attributes, created bool) (Attributes, error) {
	next := maps.Clone(a)
	if next == nil {
		next = make(Attributes)
	}
	fifo := a[FifoQueue] == "true" || created && strings.EqualFold(change[FifoQueue], "true")
	if change[kmsKey] != "" && strings.EqualFold(change[managedEncryption], "true") {
		return nil, awserr.Errorf(awserr.InvalidAttributeName, "You can use one type of server-side encryption (SSE) at one time. You can either enable KMS SSE or SQS SSE.")
	}
	if strings.EqualFold(change[managedEncryption], "true") { // a queue has one kind of encryption
		delete(next, kmsKey)
		delete(next, kmsReuse)
	}
	for _, name := range slices.Sorted(maps.Keys(change)) {
		if stored := a[name]; stored != "" && stored == change[name] { // valid, even if it predates a limit
			next[name] = stored
			continue
		}
		if err := checkAttributeSize(name, change[name], a[name]); err != nil {
			return nil, err
		}
		value, err := checked(name, change[name], fifo)
		if err != nil {
			return nil, err
		}
		if value == "" {
			delete(next, name) // which takes it back
		} else {
			next[name] = value
		}
	}
	if next[throughputLimit] == "perMessageGroupId" && next[DeduplicationScope] != "messageGroup" {
		return nil, awserr.Errorf(awserr.InvalidParameterValue, "The perMessageGroupId value is allowed only when the value for DeduplicationScope is messageGroup.")
	}
	if change[kmsKey] != "" {
		next[managedEncryption] = "false"
	}
	return next, nil
}

// checked returns a value as it is kept, or why the queue cannot have it.
func checked(name, value string, fifo bool) (string, error) {
	unknown := awserr.Errorf(awserr.InvalidAttributeName, "Unknown Attribute %s.", name)
	invalid := awserr.Errorf(awserr.InvalidAttributeValue, "Invalid value for the parameter %s.", name)
	switch {
	case name == FifoQueue && !fifo:
		return "", unknown // also for false, which a standard queue does not have
	case name == FifoQueue:
		if !strings.EqualFold(value, "true") {
			return "", awserr.Errorf(awserr.InvalidAttributeValue, "Invalid value for the parameter FifoQueue. Reason: Modifying queue type is not supported.")
		}
		return "true", nil
	case slices.Contains(readOnly, name), name == ContentDedupe && !fifo:
		return "", unknown
	case slices.Contains(fifoOnly, name) && !fifo:
		return "", awserr.Errorf(awserr.InvalidAttributeName, "You can specify the %s only when FifoQueue is set to true.", name)
	case slices.Contains(texts, name):
		return value, checkText(name, value)
	}
	if option, ok := optionNamed(name); ok {
		parsed, err := option.Parse(value)
		if err != nil || option.Validate(parsed) != nil {
			return "", invalid
		}
		return value, nil
	}
	if r, ok := numbers[name]; ok {
		n, err := strconv.Atoi(value)
		if err != nil || n < r.least || n > r.most {
			return "", invalid
		}
		return value, nil
	}
	if all, ok := choices[name]; ok {
		i := slices.IndexFunc(all, func(one string) bool { return strings.EqualFold(one, value) })
		if i < 0 {
			return "", invalid
		}
		return all[i], nil
	}
	return "", unknown
}

// Redrive is where a queue's messages go that were received too often.
type Redrive struct {
	Target          string `json:"deadLetterTargetArn"`
	MaxReceiveCount Int    `json:"maxReceiveCount"`
}

// Redrive reads the policy; MaxReceiveCount is 0 without one.
func (a Attributes) Redrive() (r Redrive) {
	_ = json.Unmarshal([]byte(a[RedrivePolicy]), &r) // Set has checked it
	return r
}

func checkText(name, value string) error {
	if value == "" || name == kmsKey {
		return nil
	}
	if name == Policy {
		if !strings.HasPrefix(strings.TrimSpace(value), "{") || !json.Valid([]byte(value)) {
			return errInvalidPolicy
		}
		return nil
	}
	if name == RedrivePolicy {
		var r Redrive
		if err := json.Unmarshal([]byte(value), &r); err != nil {
			return awserr.Errorf(awserr.InvalidParameterValue, "Value %s for parameter RedrivePolicy is invalid. Reason: Redrive policy is not a valid JSON map.", value)
		}
		switch {
		case r.Target == "":
			return awserr.Errorf(awserr.InvalidParameterValue, "Value %s for parameter RedrivePolicy is invalid. Reason: Redrive policy does not contain mandatory attribute: deadLetterTargetArn.", value)
		case r.MaxReceiveCount == 0 && !strings.Contains(value, "maxReceiveCount"):
			return awserr.Errorf(awserr.InvalidParameterValue, "Value %s for parameter RedrivePolicy is invalid. Reason: Redrive policy does not contain mandatory attribute: maxReceiveCount.", value)
		case r.MaxReceiveCount < 1 || r.MaxReceiveCount > 1000:
			return awserr.Errorf(awserr.InvalidParameterValue, "Value %s for parameter RedrivePolicy is invalid. Reason: Invalid value for maxReceiveCount: %d, valid values are from 1 to 1000 both inclusive.", value, r.MaxReceiveCount)
		}
		return nil
	}
	_, err := Attributes{RedriveAllowPolicy: value}.Allows("")
	return err
}

// Allows reports whether the queue may be the target of the one with the ARN.
func (a Attributes) Allows(source string) (bool, error) {
	allowed, valid := domain.RedriveAllowed(a[RedriveAllowPolicy], source)
	if !valid {
		return false, awserr.Errorf(awserr.InvalidParameterValue, "Value %s for parameter RedriveAllowPolicy is invalid. Reason: Amazon SQS can't create the redrive allow policy, as it's in an unsupported format.", a[RedriveAllowPolicy])
	}
	return allowed, nil
}

// Number returns an attribute that is a whole number.
func (a Attributes) Number(name string) int {
	if text := a[name]; text != "" { // Atoi would allocate an error
		if n, err := strconv.Atoi(text); err == nil {
			return n
		}
	}
	return numbers[name].usual
}

// Seconds is Number for one that is a time.
func (a Attributes) Seconds(name string) time.Duration {
	return time.Duration(a.Number(name)) * time.Second
}

// All returns the attributes that a client reads: the stored ones, the defaults, and those in more.
func (a Attributes) All(more Attributes) Attributes {
	all := make(Attributes)
	for name, r := range numbers {
		if name != kmsReuse {
			all[name] = strconv.Itoa(r.usual)
		}
	}
	all[managedEncryption] = "true"
	if a[FifoQueue] == "true" {
		for _, name := range fifoOnly {
			all[name] = choices[name][0]
		}
	}
	maps.Copy(all, a)
	maps.Copy(all, more)
	if all[kmsKey] == "" && all[kmsReuse] == strconv.Itoa(numbers[kmsReuse].usual) {
		delete(all, kmsReuse)
	}
	return all
}

// Counts reports whether an attribute, or a name that stands for several, includes a message count.
func Counts(name string) bool {
	return slices.Contains([]string{"All", Groups, ApproximateVisible, ApproximateInFlight, ApproximateDelayed}, name)
}

// Check rejects tags that a queue cannot have.
func (t Tags) Check() error {
	if len(t) == 0 {
		return awserr.Errorf(awserr.MissingParameter, "The request must contain the parameter Tags.")
	}
	if len(t) > domain.MaxSQSTags {
		return awserr.Errorf(awserr.InvalidParameterValue, "Too many tags: a queue may have at most %d.", domain.MaxSQSTags)
	}
	for key, value := range t {
		if n := utf8.RuneCountInString(key); n < 1 || n > 128 || utf8.RuneCountInString(value) > 256 || !IsText(key) || !IsText(value) {
			return awserr.Errorf(awserr.InvalidParameterValue, "Tag keys must be between 1 and 128 characters in length, and values have at most 256.")
		}
	}
	return nil
}

// Select returns the attributes that a client has requested.
func (a Attributes) Select(names []string) (Attributes, error) {
	if slices.Contains(names, "All") {
		return a, nil
	}
	some := make(Attributes)
	for _, name := range names {
		_, isNumber := numbers[name]
		_, isChoice := choices[name]
		settable := isNumber || isChoice || name == FifoQueue || slices.Contains(texts, name) || IsOption(name)
		if !settable && !slices.Contains(readOnly, name) {
			return nil, awserr.Errorf(awserr.InvalidAttributeName, "Unknown Attribute %s.", name)
		}
		if value, ok := a[name]; ok {
			some[name] = value
		}
	}
	return some, nil
}

// Differs returns an error if a queue lacks the attributes that CreateQueue requests. It compares values, not their spelling.
func (a Attributes) Differs(wanted Attributes) error {
	base := maps.Clone(a)
	delete(base, throughputLimit) // which restricts other attributes
	want, err := base.Set(wanted, true)
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		if !a.same(want, name) {
			return awserr.Errorf(awserr.QueueNameExists, "A queue already exists with the same name and a different value for attribute %s", name)
		}
	}
	return nil
}

func (a Attributes) same(want Attributes, name string) bool {
	_, isNumber := numbers[name]
	option, isOption := optionNamed(name)
	switch {
	case a[name] == want[name]:
		return true
	case isNumber:
		return a.Number(name) == want.Number(name)
	case isOption:
		return a.option(option) == want.option(option)
	case name == managedEncryption: // if unset, a client may pass the default of AWS or the value that it has read
		return a[name] == ""
	case choices[name] != nil:
		return a[name] == "" && want[name] == choices[name][0]
	case name == RedrivePolicy:
		x, y := a.Redrive(), want.Redrive()
		return x.MaxReceiveCount == y.MaxReceiveCount && domain.WithoutRegion(x.Target) == domain.WithoutRegion(y.Target)
	case max(len(a[name]), len(want[name])) > maxPolicy:
	case name == RedriveAllowPolicy:
		return SamePolicy(domain.WithoutRegion(a[name]), domain.WithoutRegion(want[name]))
	case name == Policy:
		return SamePolicy(a[name], want[name])
	}
	return false
}

// Limits on stored attributes, in bytes. Longer values that an earlier version has stored stay valid.
const (
	maxPolicy    = 8192 // Policy and RedriveAllowPolicy
	maxAttribute = 2048 // every other queue attribute
)

// checkAttributeSize rejects an attribute value above its limit, unless it is no longer than the stored value.
func checkAttributeSize(name, value, stored string) error {
	limit := maxAttribute
	if name == Policy || name == RedriveAllowPolicy {
		limit = maxPolicy
	}
	if len(value) > max(limit, len(stored)) {
		return awserr.Errorf(awserr.InvalidAttributeValue, "Invalid value for the parameter %s. Reason: Must have at most %d bytes.", name, limit)
	}
	return nil
}

// Int is a whole number, which the Query protocol sends as text.
type Int int

func (n *Int) UnmarshalJSON(b []byte) error {
	return n.Parse(strings.Trim(string(b), `"`))
}

// Parse sets the number from its decimal form.
func (n *Int) Parse(text string) error {
	v, err := strconv.ParseInt(text, 10, 32)
	if err != nil || strconv.FormatInt(v, 10) != text {
		return awserr.Errorf(awserr.InvalidParameterValue, "The value %.20s is not an integer.", text)
	}
	*n = Int(v)
	return nil
}

// Within checks the range of a request parameter and returns it, or the default if it is absent.
func (n *Int) Within(name string, least, limit, usual int) (int, error) {
	if n == nil {
		return usual, nil
	}
	if int(*n) < least || int(*n) > limit {
		return 0, awserr.Errorf(awserr.InvalidParameterValue, "Value %d for parameter %s is invalid. Reason: Must be between %d and %d, if provided.", *n, name, least, limit)
	}
	return int(*n), nil
}
