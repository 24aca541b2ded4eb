package cli

import (
	"reflect"
	"testing"

	"dms/facade/api"
	"dms/mapping/domain"

	"github.com/spf13/cobra"
)

func TestEveryOptionHasAFlagAndIsShown(t *testing.T) {
	for _, option := range domain.AllOptions {
		var cmd cobra.Command
		var got domain.Options
		addOptionFlags(&cmd, &got)
		want, _ := option.Parse(option.Example)
		if err := cmd.Flags().Set(option.Flag, option.Example); err != nil || got != want {
			t.Errorf("addOptionFlags: --%s sets %+v, %v; want %+v", option.Flag, got, err, want)
		}
		if reflect.DeepEqual(describeQueue(api.Queue{Options: want}), describeQueue(api.Queue{})) {
			t.Errorf("describeOptions has no line for %s", option.Name)
		}
	}
}
