package rest

import (
	"cmp"
	"encoding/json"
	"net/http"
	"strings"

	"dms/facade/api"
	"dms/facade/middleware"
	"dms/facade/service/snstopic"
	"dms/mapping/domain"
)

func (a *Adapter) testFilter(c *middleware.Call, req api.FilterTest) error {
	test, err := parseFilterTest(req)
	if err != nil {
		return err
	}
	if test.Message.Payload == nil {
		if err := c.CheckData(middleware.ReadsContents, c.Queue.Queue, "a filter test on a stored message"); err != nil {
			return err
		}
		if err := a.svc.CheckStoredContents(c, test.Sequence, test.ID); err != nil {
			return err
		}
		c.Info.Inspects = true
	}
	v, err := a.Broker.TestFilter(c.Context(), c.Queue, test)
	if err != nil {
		return err
	}
	out := api.FilterResult{Result: "no_match", Delivered: v.Delivers(), Reason: v.Reason, Unconfirmed: v.Reason == snstopic.ReasonUnconfirmed}
	if v.Matches {
		out.Result = "match"
	} else if v.Failed {
		out.Result = "error"
	}
	return c.JSON(http.StatusOK, out)
}

func parseFilterTest(req api.FilterTest) (test domain.FilterTest, err error) {
	var errs [4]error
	test.Routing.Filter = req.Filter
	test.Group, errs[0] = optionalGroup(req.Group)
	test.Message, errs[1] = optional(req.Message, parseMessage)
	test.Sequence, errs[2] = optional(req.Sequence, checkSequence)
	test.ID, errs[3] = optional(req.MessageID, parseMessageID)
	policy, scope := string(req.Policy), req.PolicyScope
	if policy != "" && policy[0] != '{' && json.Unmarshal(req.Policy, &policy) != nil {
		return test, invalidf("filter_policy must be an object or a string")
	}
	switch err := cmp.Or(errs[:]...); {
	case err != nil:
		return test, err
	case !exactlyOne(test.Routing.Filter != "", policy != "", test.Group != ""):
		return test, invalidf("set exactly one of filter, filter_policy and group_id")
	case !exactlyOne(test.Message.Payload != nil, test.Sequence != 0, test.ID != ""):
		return test, invalidf("set exactly one of message, sequence and message_id")
	case policy == "" && scope != "":
		return test, invalidf("filter_policy_scope requires filter_policy")
	case policy == "":
		return test, nil
	}
	attributes, err := snstopic.Subscription{}.With(map[string]string{snstopic.FilterPolicy: policy, snstopic.FilterPolicyScope: scope})
	test.Routing.Target = &domain.GroupTarget{SNS: attributes}
	return test, err
}

func exactlyOne(conditions ...bool) bool {
	n := 0
	for _, holds := range conditions {
		if holds {
			n++
		}
	}
	return n == 1
}

func parseMessageID(text string) (domain.MessageID, error) {
	return domain.ParseMessageID(strings.ToLower(text))
}
