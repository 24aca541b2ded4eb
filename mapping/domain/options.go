package domain

import (
	"fmt"
	"strconv"

	"dms/tenancy/base/errcode"
)

// This file describes the queue attributes that need no code of their own in the APIs, in definitions files, in storage and in the
// audit trail. Those packages embed Options or OptionsChange, or loop over AllOptions.
//
// To add an attribute, add a field to both structs, a line to ApplyTo and a row to AllOptions.

// Options holds the queue attributes that have the same name and value in every interface. Each can be set at creation and changed
// at any time, and its default is its zero value. Definitions files read an int64 as a size, such as 512MiB, and an int as a number.
//
// The description, the retention, the keep policy and the dead-letter limit are not options: their spelling or their default depends on
// the API, or a change can delete messages.
type Options struct {
	MaxBytes int64 `json:"max_bytes,omitempty"` // the size above which the queue rejects sends; 0 is no limit
}

// OptionsChange has a pointer for each field of Options. A nil field leaves its option unchanged.
// Its JSON form is part of the REST API, of definitions files and of the stored record of a queue.
type OptionsChange struct {
	MaxBytes *int64 `json:"max_bytes,omitempty"`
}

// ApplyTo returns the options after the change. It runs for every send and receive of an SQS client, so it does not loop over
// AllOptions, which would allocate.
func (c OptionsChange) ApplyTo(o Options) Options {
	setIfGiven(&o.MaxBytes, c.MaxBytes)
	return o
}

// AllOptions has a row for each field of Options.
var AllOptions = []Option{
	{
		Name:        "max_bytes",
		SQSName:     SQSMaxBytes,
		Flag:        "max-bytes",
		MetadataKey: "dms.max-bytes",
		Example:     "1048576",
		OptionField: field[int64]{
			inOptions: func(o *Options) *int64 { return &o.MaxBytes },
			inChange:  func(c *OptionsChange) **int64 { return &c.MaxBytes },
			parse:     func(text string) (int64, error) { return strconv.ParseInt(text, 10, 64) },
			validate:  validateMaxBytes,
		},
	},
}

const (
	// SQSMaxBytes is the name of Options.MaxBytes in the SQS and SNS APIs.
	SQSMaxBytes = "DMS.MaxBytes"
	// HighestMaxBytes is the highest limit of a queue.
	HighestMaxBytes = 1 << 50
)

func validateMaxBytes(n int64) error {
	if n < 0 || n > HighestMaxBytes {
		return errcode.Errorf(errcode.BadManageBody, "max_bytes must be 0 (no limit) to %d (1024 TiB)", int64(HighestMaxBytes))
	}
	return nil
}

// An Option describes one field of Options.
type Option struct {
	Name        string // in the REST API, definitions files and audit records; the same as the field's JSON name
	SQSName     string // the queue attribute in the SQS API
	Flag        string // of "dms queue create" and "dms queue update"
	MetadataKey string // under which the queue's stream stores the value that the queue was created with
	Example     string // a valid value other than the default, which the tests pass through every interface
	OptionField
}

// An OptionField reads and writes one option, whatever its type.
type OptionField interface {
	// Value returns the option's value. Two values can be compared with ==.
	Value(Options) any
	// IsGiven reports whether a change sets the option.
	IsGiven(OptionsChange) bool
	// Copy makes a change set the option to the value that it has in from.
	Copy(to *OptionsChange, from Options)
	// Parse returns options in which only this one is set, from the form that Option.Text returns. It does not validate the value.
	Parse(text string) (Options, error)
	// Validate rejects a value that a queue cannot have.
	Validate(Options) error
}

// IsDefault reports whether the option has its default value.
func (o Option) IsDefault(in Options) bool { return o.Value(in) == o.Value(Options{}) }

// Text returns the option's value as stream metadata, SQS attributes and audit records have it.
func (o Option) Text(in Options) string { return fmt.Sprint(o.Value(in)) }

// AsChange returns the change that gives these options to a queue with the defaults.
func (o Options) AsChange() OptionsChange {
	var c OptionsChange
	for _, option := range AllOptions {
		if !option.IsDefault(o) {
			option.Copy(&c, o)
		}
	}
	return c
}

// FollowedBy returns one change with the effect of c and then later.
func (c OptionsChange) FollowedBy(later OptionsChange) OptionsChange {
	values := later.ApplyTo(Options{})
	for _, option := range AllOptions {
		if option.IsGiven(later) {
			option.Copy(&c, values)
		}
	}
	return c
}

func validateOptions(o Options) error {
	for _, option := range AllOptions {
		if err := option.Validate(o); err != nil {
			return err
		}
	}
	return nil
}

func setIfGiven[T any](value, given *T) {
	if given != nil {
		*value = *given
	}
}

// field is the OptionField of an option of type T.
type field[T comparable] struct {
	inOptions func(*Options) *T
	inChange  func(*OptionsChange) **T
	parse     func(string) (T, error)
	validate  func(T) error
}

func (f field[T]) Value(o Options) any                  { return *f.inOptions(&o) }
func (f field[T]) IsGiven(c OptionsChange) bool         { return *f.inChange(&c) != nil }
func (f field[T]) Copy(to *OptionsChange, from Options) { *f.inChange(to) = f.inOptions(&from) }
func (f field[T]) Validate(o Options) error             { return f.validate(*f.inOptions(&o)) }

func (f field[T]) Parse(text string) (o Options, err error) {
	*f.inOptions(&o), err = f.parse(text)
	return o, err
}
