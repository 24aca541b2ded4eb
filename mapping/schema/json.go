package schema

import (
	"dms/tenancy/base/stored"
)

// JSON encoding of stored records. These methods preserve unknown fields that a newer version has added.

type plainRecord Record

func (r *Record) UnmarshalJSON(b []byte) error { return stored.Read(b, (*plainRecord)(r), &r.Members) }
func (r Record) MarshalJSON() ([]byte, error)  { return stored.Write(plainRecord(r), r.Members) }

type plainAttributes Attributes

func (a *Attributes) UnmarshalJSON(b []byte) error {
	return stored.Read(b, (*plainAttributes)(a), &a.Members)
}
func (a Attributes) MarshalJSON() ([]byte, error) { return stored.Write(plainAttributes(a), a.Members) }

type plainTagRecord tagRecord

func (t *tagRecord) UnmarshalJSON(b []byte) error {
	return stored.Read(b, (*plainTagRecord)(t), &t.Members)
}
func (t tagRecord) MarshalJSON() ([]byte, error) { return stored.Write(plainTagRecord(t), t.Members) }

type plainGroupRecord Group

func (g *Group) UnmarshalJSON(b []byte) error {
	return stored.Read(b, (*plainGroupRecord)(g), &g.Members)
}
func (g Group) MarshalJSON() ([]byte, error) {
	return stored.Write(plainGroupRecord(g), g.Members)
}

type plainJobRecord Job

func (j *Job) UnmarshalJSON(b []byte) error {
	return stored.Read(b, (*plainJobRecord)(j), &j.Members)
}
func (j Job) MarshalJSON() ([]byte, error) { return stored.Write(plainJobRecord(j), j.Members) }

type plainStream Stream

func (s *Stream) UnmarshalJSON(b []byte) error { return stored.Read(b, (*plainStream)(s), &s.Members) }
func (s Stream) MarshalJSON() ([]byte, error)  { return stored.Write(plainStream(s), s.Members) }

type plainUser User

func (u *User) UnmarshalJSON(b []byte) error { return stored.Read(b, (*plainUser)(u), &u.Members) }
func (u User) MarshalJSON() ([]byte, error)  { return stored.Write(plainUser(u), u.Members) }

type plainTarget Target

func (t *Target) UnmarshalJSON(b []byte) error { return stored.Read(b, (*plainTarget)(t), &t.Members) }
func (t Target) MarshalJSON() ([]byte, error)  { return stored.Write(plainTarget(t), t.Members) }

type plainHTTPTarget HTTPTarget

func (t *HTTPTarget) UnmarshalJSON(b []byte) error {
	return stored.Read(b, (*plainHTTPTarget)(t), &t.Members)
}
func (t HTTPTarget) MarshalJSON() ([]byte, error) { return stored.Write(plainHTTPTarget(t), t.Members) }

type plainDelivery Delivery

func (d *Delivery) UnmarshalJSON(b []byte) error {
	return stored.Read(b, (*plainDelivery)(d), &d.Members)
}
func (d Delivery) MarshalJSON() ([]byte, error) { return stored.Write(plainDelivery(d), d.Members) }

type plainDestination Destination

func (d *Destination) UnmarshalJSON(b []byte) error {
	return stored.Read(b, (*plainDestination)(d), &d.Members)
}
func (d Destination) MarshalJSON() ([]byte, error) {
	return stored.Write(plainDestination(d), d.Members)
}
