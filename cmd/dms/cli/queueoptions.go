package cli

import (
	"dms/facade/api"
	"dms/mapping/domain"
	"dms/tenancy/base/textfile"

	"github.com/spf13/cobra"
)

// addOptionFlags adds a flag for each row of domain.AllOptions.
func addOptionFlags(cmd *cobra.Command, o *domain.Options) {
	f := cmd.Flags()
	f.Var((*sizeFlag)(&o.MaxBytes), "max-bytes", "reject sends while the queue stores this much, such as 512MiB; 0 is no limit")
}

// describeOptions adds a line for each option that does not have its default, and removes the SQS and SNS attributes that repeat them.
func describeOptions(v *view, q api.Queue) {
	if q.MaxBytes > 0 {
		v.add("Size limit", byteSize(q.MaxBytes))
	}
	for _, option := range domain.AllOptions {
		delete(q.SQS, option.SQSName)
		delete(q.SNS, option.SQSName)
	}
}

// givenOptions returns the change that sets the options whose flags are on the command line.
func givenOptions(s *session, values domain.Options) domain.OptionsChange {
	var change domain.OptionsChange
	for _, option := range domain.AllOptions {
		if s.changed(option.Flag) {
			option.Copy(&change, values)
		}
	}
	return change
}

type sizeFlag int64

func (f *sizeFlag) String() string { return number(int64(*f)) }
func (f *sizeFlag) Type() string   { return "size" }

func (f *sizeFlag) Set(text string) error {
	n, err := textfile.ParseBytes(text)
	*f = sizeFlag(n)
	return err
}
