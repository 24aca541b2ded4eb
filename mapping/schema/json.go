package schema

import (
	"dms/tenancy/base/stored"
)

// JSON encoding of stored records. These methods preserve unknown fields that a newer version has added.

type plainRecord Record

func (r *Record) UnmarshalJSON(b []byte) error {
	return stored.Read(b, (*plainRecord)(r), &r.UnknownFields)
}
func (r Record) MarshalJSON() ([]byte, error) { return stored.Write(plainRecord(r), r.UnknownFields) }

type plainAttributes Attributes

func (a *Attributes) UnmarshalJSON(b []byte) error {
	return stored.Read(b, (*plainAttributes)(a), &a.UnknownFields)
}
func (a Attributes) MarshalJSON() ([]byte, error) {
	return stored.Write(plainAttributes(a), a.UnknownFields)
}

type plainTagRecord tagRecord

func (t *tagRecord) UnmarshalJSON(b []byte) error {
	return stored.Read(b, (*plainTagRecord)(t), &t.UnknownFields)
}
func (t tagRecord) MarshalJSON() ([]byte, error) {
	return stored.Write(plainTagRecord(t), t.UnknownFields)
}

type plainGroupRecord Group

func (g *Group) UnmarshalJSON(b []byte) error {
	return stored.Read(b, (*plainGroupRecord)(g), &g.UnknownFields)
}
func (g Group) MarshalJSON() ([]byte, error) {
	return stored.Write(plainGroupRecord(g), g.UnknownFields)
}

type plainJobRecord Job

func (j *Job) UnmarshalJSON(b []byte) error {
	return stored.Read(b, (*plainJobRecord)(j), &j.UnknownFields)
}
func (j Job) MarshalJSON() ([]byte, error) { return stored.Write(plainJobRecord(j), j.UnknownFields) }

type plainStream Stream

func (s *Stream) UnmarshalJSON(b []byte) error {
	return stored.Read(b, (*plainStream)(s), &s.UnknownFields)
}
func (s Stream) MarshalJSON() ([]byte, error) { return stored.Write(plainStream(s), s.UnknownFields) }

type plainUser User

func (u *User) UnmarshalJSON(b []byte) error {
	return stored.Read(b, (*plainUser)(u), &u.UnknownFields)
}
func (u User) MarshalJSON() ([]byte, error) { return stored.Write(plainUser(u), u.UnknownFields) }

type plainTarget Target

func (t *Target) UnmarshalJSON(b []byte) error {
	return stored.Read(b, (*plainTarget)(t), &t.UnknownFields)
}
func (t Target) MarshalJSON() ([]byte, error) { return stored.Write(plainTarget(t), t.UnknownFields) }

type plainHTTPTarget HTTPTarget

func (t *HTTPTarget) UnmarshalJSON(b []byte) error {
	return stored.Read(b, (*plainHTTPTarget)(t), &t.UnknownFields)
}
func (t HTTPTarget) MarshalJSON() ([]byte, error) {
	return stored.Write(plainHTTPTarget(t), t.UnknownFields)
}

type plainDelivery Delivery

func (d *Delivery) UnmarshalJSON(b []byte) error {
	return stored.Read(b, (*plainDelivery)(d), &d.UnknownFields)
}
func (d Delivery) MarshalJSON() ([]byte, error) {
	return stored.Write(plainDelivery(d), d.UnknownFields)
}

type plainDestination Destination

func (d *Destination) UnmarshalJSON(b []byte) error {
	return stored.Read(b, (*plainDestination)(d), &d.UnknownFields)
}
func (d Destination) MarshalJSON() ([]byte, error) {
	return stored.Write(plainDestination(d), d.UnknownFields)
}
