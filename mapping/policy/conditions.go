package policy

import (
	"cmp"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A key is a fact of a request that conditions can test.
type key struct {
	value func(*Request) string // "" if the request lacks the key
	// namesAccount means that the value is or contains the account of the caller, of its queue, or of a delivery's source.
	namesAccount bool
}

const (
	keyPrincipalARN = "aws:principalarn"
	keySourceIP     = "aws:sourceip"
	keyCurrentTime  = "aws:currenttime"
	keyEpochTime    = "aws:epochtime"
)

var keys = map[string]key{
	"aws:sourcearn":        {func(r *Request) string { return r.SourceARN }, true},
	"aws:sourceowner":      {sourceOwner, true},
	"aws:sourceaccount":    {func(r *Request) string { return when(r.Service != "", r.Account) }, true},
	"aws:principalaccount": {func(r *Request) string { return when(r.Service == "", r.Account) }, true},
	keyPrincipalARN:        {func(r *Request) string { return when(r.Service == "", r.Principal()) }, true},
	"sns:endpoint":         {func(r *Request) string { return r.Endpoint }, true},

	"aws:principalservicename":  {value: func(r *Request) string { return r.Service }},
	"aws:principalisawsservice": {value: func(r *Request) string { return strconv.FormatBool(r.Service != "") }},
	"aws:viaawsservice":         {value: func(*Request) string { return "false" }},
	"aws:securetransport":       {value: func(r *Request) string { return strconv.FormatBool(r.Secure) }},
	"sns:protocol":              {value: func(r *Request) string { return r.Protocol }},

	// The operators of these keys read the request itself.
	keySourceIP:    {value: func(r *Request) string { return when(r.Address.IsValid(), "present") }},
	keyCurrentTime: {value: func(*Request) string { return "present" }},
	keyEpochTime:   {value: func(*Request) string { return "present" }},
}

// typedKeys are those that only the operators of their type can test.
var typedKeys = []string{keySourceIP, keyCurrentTime, keyEpochTime}

// sourceOwner also applies to callers, as the default policy of a topic needs. On a queue, the key is meant for an account's topics,
// so it must not admit that account's callers.
func sourceOwner(r *Request) string {
	return when(r.From == "" || r.Service != "" || r.onTopic, r.Account)
}

func when(present bool, value string) string {
	if present {
		return value
	}
	return ""
}

// A test compares a key's value with one operand.
type test func(value string, r *Request) bool

// An operator compiles an operand, and returns nil if it is invalid.
type operator struct {
	compile func(operand string) test
	keys    []string // the typedKeys that it tests; nil for an operator of all other keys
}

func (op operator) tests(key string) bool {
	if op.keys == nil {
		return !slices.Contains(typedKeys, key)
	}
	return slices.Contains(op.keys, key)
}

// negations maps each negated operator to its positive form.
var negations = map[string]string{
	"StringNotEquals": "StringEquals", "StringNotEqualsIgnoreCase": "StringEqualsIgnoreCase", "StringNotLike": "StringLike",
	"ArnNotEquals": "ArnEquals", "ArnNotLike": "ArnLike", "NotIpAddress": "IpAddress", "DateNotEquals": "DateEquals",
	"NumericNotEquals": "NumericEquals",
}

var operators = map[string]operator{
	"StringEquals":           textOperator(func(operand, value string) bool { return operand == value }),
	"StringEqualsIgnoreCase": textOperator(strings.EqualFold),
	"StringLike":             textOperator(glob),
	"ArnEquals":              textOperator(globARN), // AWS allows wildcards in both
	"ArnLike":                textOperator(globARN),
	"Bool":                   {compile: compileBool},
	"IpAddress":              {compile: compileNetwork, keys: []string{keySourceIP}},
	"DateEquals":             dateOperator(0),
	"DateLessThan":           dateOperator(-1),
	"DateLessThanEquals":     dateOperator(-1, 0),
	"DateGreaterThan":        dateOperator(1),
	"DateGreaterThanEquals":  dateOperator(1, 0),

	"NumericEquals":            numericOperator(0),
	"NumericLessThan":          numericOperator(-1),
	"NumericLessThanEquals":    numericOperator(-1, 0),
	"NumericGreaterThan":       numericOperator(1),
	"NumericGreaterThanEquals": numericOperator(1, 0),
}

func textOperator(compare func(operand, value string) bool) operator {
	return operator{compile: func(operand string) test {
		operand = withoutRegion(operand)
		return func(value string, _ *Request) bool { return compare(operand, value) }
	}}
}

func compileBool(operand string) test {
	if operand = strings.ToLower(operand); operand != "true" && operand != "false" {
		return nil
	}
	return func(value string, _ *Request) bool { return value == operand }
}

func compileNetwork(operand string) test {
	network, err := netip.ParsePrefix(operand)
	if address, invalid := netip.ParseAddr(operand); invalid == nil {
		network, err = address.Prefix(address.BitLen())
	}
	if err != nil {
		return nil
	}
	return func(_ string, r *Request) bool { return network.Contains(r.Address) }
}

// dateOperator accepts the given results of comparing the time of the request with the operand.
func dateOperator(accepted ...int) operator {
	return operator{keys: []string{keyCurrentTime, keyEpochTime}, compile: func(operand string) test {
		t, valid := parseDate(operand)
		if !valid {
			return nil
		}
		return func(_ string, r *Request) bool {
			return slices.Contains(accepted, r.Time.Truncate(time.Second).Compare(t))
		}
	}}
}

// parseDate reads the W3C profiles of ISO 8601, and Unix time in seconds.
func parseDate(text string) (_ time.Time, valid bool) {
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04Z07:00", time.DateOnly, "2006-01", "2006"} {
		if t, err := time.Parse(layout, text); err == nil {
			return t, true
		}
	}
	seconds, err := strconv.ParseUint(text, 10, 40)
	return time.Unix(int64(seconds), 0), err == nil
}

// numericOperator is dateOperator for the only key that is a number.
func numericOperator(accepted ...int) operator {
	return operator{keys: []string{keyEpochTime}, compile: func(operand string) test {
		number, err := strconv.ParseFloat(operand, 64)
		if err != nil || math.IsNaN(number) || math.IsInf(number, 0) {
			return nil
		}
		return func(_ string, r *Request) bool {
			return slices.Contains(accepted, cmp.Compare(float64(r.Time.Unix()), number))
		}
	}}
}

// A condition is one key under one operator.
type condition struct {
	key
	name     string // of the key, as written
	failure  string // for explanations
	tests    []test // one must pass
	negated  bool
	ifAbsent bool // the result for a request without the key
	eachARN  bool // the key has a value for the caller's user and for each role
	accounts []string
	shortARN string // an operand of an ARN operator that has too few parts to match
}

func parseCondition(operatorName string, f field, budget *wildcardBudget) (c condition, err error) {
	id, known := strings.ToLower(f.name), false
	if c.key, known = keys[id]; !known {
		return c, fmt.Errorf("the condition key %.64q is not supported", f.name)
	}
	c.name, c.failure, c.eachARN = f.name, fmt.Sprintf("the condition %s on %s does not hold", operatorName, f.name), id == keyPrincipalARN
	operands, err := budget.texts(f)
	if err != nil {
		return c, err
	}
	if operatorName == "Null" {
		return c.null(operands)
	}
	base, ifExists := strings.CutSuffix(operatorName, "IfExists")
	base, forAll := strings.CutPrefix(base, "ForAllValues:")
	base, forAny := strings.CutPrefix(base, "ForAnyValue:")
	if positive := negations[base]; positive != "" {
		base, c.negated = positive, true
	}
	op, known := operators[base]
	if !known || !op.tests(id) {
		return c, fmt.Errorf("the condition operator %.64q is not supported for %s", operatorName, f.name)
	}
	c.ifAbsent = ifExists || forAll || c.negated && !forAny
	for _, operand := range operands {
		t := op.compile(operand)
		if t == nil {
			return c, fmt.Errorf("%.64q is not a valid value for %s", operand, operatorName)
		}
		c.tests = append(c.tests, t)
		if account := accountOf(operand); account != "" && c.namesAccount && !c.negated {
			c.accounts = append(c.accounts, account)
		}
		if strings.HasPrefix(base, "Arn") && operand != "*" && strings.Count(operand, ":") < arnParts-1 {
			c.shortARN = operand
		}
	}
	return c, nil
}

// null completes a condition that tests whether the key is absent.
func (c condition) null(operands []string) (condition, error) {
	for _, operand := range operands {
		switch strings.ToLower(operand) {
		case "true":
			c.ifAbsent = true
		case "false":
			c.negated = true // of no tests, so any value passes
		default:
			return c, fmt.Errorf("%.64q is not a valid value for Null", operand)
		}
	}
	return c, nil
}

func (c *condition) holds(r *Request) bool {
	value := c.value(r)
	if value == "" {
		return c.ifAbsent
	}
	for _, passes := range c.tests {
		if passes(value, r) || c.eachARN && slices.ContainsFunc(r.ARNs[1:], func(arn string) bool { return passes(arn, r) }) {
			return !c.negated
		}
	}
	return c.negated
}
