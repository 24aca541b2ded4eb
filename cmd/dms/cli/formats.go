package cli

import (
	"encoding/json"
	"time"

	"dms/facade/api"
	"dms/mapping/domain"
)

// The JSON and YAML output of commands that do not print the API's response. Scripts depend on these formats, which have fewer
// fields than the API's types, and keep the empty ones.

type queueFormat struct {
	ID              string  `json:"id"`
	Name            string  `json:"name"`
	Description     *string `json:"description"`
	Mode            string  `json:"queue_mode"`
	Minutes         int     `json:"reservation"`
	Created         int64   `json:"created"`
	Messages        int64   `json:"produced_messages"`
	Groups          int     `json:"group_count"`
	MaxConsumeCount int     `json:"max_consume_count"`
	Keep            string  `json:"keep"`
	domain.Options
}

type groupFormat struct {
	api.Ref
	Produced      int64    `json:"produced_messages"`
	Consumed      int64    `json:"consumed_messages"`
	Available     int64    `json:"available_messages"`
	DeadProduced  int64    `json:"produced_deadletters"`
	DeadAvailable int64    `json:"available_deadletters"`
	Tags          []string `json:"tags"`
	TagType       string   `json:"tag_type"`
	api.Routing
	Outcomes *api.Outcomes `json:"outcomes,omitempty"`
}

func formatGroup(g api.Group) groupFormat {
	out := groupFormat{api.Ref{ID: g.ID, Name: g.Name}, g.Produced, g.Consumed, g.Available, api.Value(g.DeadProduced), api.Value(g.DeadAvailable), g.Tags, g.TagType, g.Routing, g.Outcomes}
	if g.Target != nil {
		t := *g.Target
		t.Status, t.Protocol, t.PendingUntil = new(api.Value(t.Status)), "", time.Time{}
		out.Target = &t
	}
	return out
}

type consumersFormat struct {
	Consumers []struct {
		Actor struct {
			Issuer  string `json:"issuer"`
			Subject string `json:"subject"`
			Client  string `json:"client"`
			KeyID   string `json:"key_id"`
		} `json:"actor"`
		Address     string     `json:"address"`
		Waiting     int        `json:"waiting_polls"`
		LastPoll    *time.Time `json:"last_poll"`
		LastAck     *time.Time `json:"last_ack"`
		InFlight    int        `json:"in_flight_messages"`
		LeasedSince *time.Time `json:"leased_since"`
		LeasedUntil *time.Time `json:"leased_until"`
		UserAgent   string     `json:"user_agent,omitempty"`
	} `json:"consumers"`
	Since    time.Time `json:"since"`
	Complete bool      `json:"complete"`
}

type deliveryFormat struct {
	Message json.RawMessage `json:"message"`
	Handler string          `json:"handler"`
	Meta    *struct {
		ID         string     `json:"id"`
		Sequence   uint64     `json:"sequence"`
		Sent       time.Time  `json:"sent"`
		Labels     []string   `json:"labels"`
		Deliveries int        `json:"delivery_count"`
		First      *time.Time `json:"first_delivered"`
	} `json:"meta"`
}

type messageFormat struct {
	Sequence uint64     `json:"sequence"`
	ID       string     `json:"id"`
	Sent     time.Time  `json:"sent"`
	Size     int        `json:"size"`
	Labels   []string   `json:"labels"`
	State    string     `json:"state"`
	Until    *time.Time `json:"leased_until"`
	Due      *time.Time `json:"due"`
	Dead     *struct {
		Queue         string    `json:"queue_id,omitempty"`
		QueueName     string    `json:"queue_name,omitempty"`
		Group         string    `json:"group_id"`
		GroupName     string    `json:"group_name,omitempty"`
		Sequence      uint64    `json:"source_sequence"`
		Failures      int       `json:"failures"`
		Reason        string    `json:"reason"`
		FirstReceived time.Time `json:"first_received,omitzero"`
		Died          time.Time `json:"died"`
		StoredIn      string    `json:"dead_letter_queue_id,omitempty"`
	} `json:"dead"`
	Body       json.RawMessage `json:"body"`
	Attributes json.RawMessage `json:"attributes"`
	GroupKey   string          `json:"group_key,omitempty"`
}

type jobFormat struct {
	ID           string           `json:"id"`
	State        string           `json:"state"`
	Queue        string           `json:"queue_id"`
	Group        string           `json:"group_id"`
	Target       string           `json:"target"`
	Total        int64            `json:"total"`
	Moved        int64            `json:"moved"`
	Skipped      int64            `json:"skipped"`
	Failed       int64            `json:"failed"`
	Problem      string           `json:"problem"`
	Created      time.Time        `json:"created"`
	Updated      time.Time        `json:"updated"`
	FilterErrors api.FilterErrors `json:"filter_errors,omitzero"`
}

// format copies the fields of a decoded response into an output format, by their JSON names.
func format[T any](response any) (out T) {
	text, _ := api.Marshal(response) // a decoded value can be encoded
	_ = json.Unmarshal(text, &out)   // the fields' types match
	return out
}
