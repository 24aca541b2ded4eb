package schema

import (
	"slices"

	"dms/mapping/domain"
	"dms/tenancy"
	"dms/tenancy/base/errcode"
	"dms/tenancy/base/stored"
)

// Subscriptions that other projects create have their own limits, for each project and for all together. They take nothing from the
// limits of the topic's project.

// Partner returns the other project that has created the subscription, or "" for a group of the queue's own project.
func (g *Group) Partner() tenancy.ProjectID {
	if g.Target == nil || g.Target.Subscriber == "" {
		return ""
	}
	return g.Target.Queue.Project
}

func selectGroups(groups []Group, wanted func(partner tenancy.ProjectID) bool) []Group {
	return slices.DeleteFunc(slices.Clone(groups), func(g Group) bool { return !wanted(g.Partner()) })
}

func ownGroups(groups []Group) []Group {
	return selectGroups(groups, func(partner tenancy.ProjectID) bool { return partner == "" })
}

// groupsOfPartners returns the subscriptions of one other project, and those of all.
func groupsOfPartners(groups []Group, one tenancy.ProjectID) (ofOne, ofAll []Group) {
	ofAll = selectGroups(groups, func(partner tenancy.ProjectID) bool { return partner != "" })
	return selectGroups(ofAll, func(partner tenancy.ProjectID) bool { return partner == one }), ofAll
}

func storedSize(groups []Group) int {
	text, _ := stored.Write(groups) // decoded values can be encoded
	return len(text)
}

func checkPartnerCount(groups []Group, partner tenancy.ProjectID, limits tenancy.Limits) error {
	switch ofOne, ofAll := groupsOfPartners(groups, partner); {
	case len(ofOne) > domain.MaxSharedSubscriptions:
		return errcode.Errorf(errcode.TooManyGroups, "a project can have at most %d subscriptions to a topic of another project", domain.MaxSharedSubscriptions)
	case len(ofAll) > limits.SubscriptionLimit():
		return errcode.Errorf(errcode.TooManyGroups, "the topic has reached its limit of subscriptions of other projects")
	}
	return nil
}

// CheckPartnerSize limits the JSON of another project's subscriptions. It accepts "" for the queue's own project.
func (r *Record) CheckPartnerSize(partner tenancy.ProjectID) error {
	if partner == "" {
		return nil
	}
	switch ofOne, ofAll := groupsOfPartners(r.Groups, partner); {
	case storedSize(ofOne) > domain.MaxPartnerRoutingBytes:
		return errcode.Errorf(errcode.QuotaExceeded, "the subscriptions of a project to a topic of another project may have at most %d bytes in total, with their filter policies", domain.MaxPartnerRoutingBytes)
	case storedSize(ofAll) > domain.MaxSharedRoutingBytes:
		return errcode.Errorf(errcode.QuotaExceeded, "the subscriptions of other projects to a topic may have at most %d bytes in total", domain.MaxSharedRoutingBytes)
	}
	return nil
}

// AttributeBytes returns the size of the SNS attributes of a subscription.
func (g *Group) AttributeBytes() (n int) {
	if g.Target != nil {
		for name, value := range g.Target.SNS {
			n += len(name) + len(value)
		}
	}
	return n
}
