package sqsqueue

import "dms/mapping/domain"

// SQS clients set and read the options of a queue as attributes, such as DMS.MaxBytes. They are stored only in domain.Options, so
// that every API sees the same value.

// IsOption reports whether an attribute stands for one of domain.AllOptions.
func IsOption(name string) bool {
	_, found := optionNamed(name)
	return found
}

func optionNamed(name string) (domain.Option, bool) {
	for _, option := range domain.AllOptions {
		if option.SQSName == name {
			return option, true
		}
	}
	return domain.Option{}, false
}

// TakeOptions removes the attributes that stand for options, and returns the change that sets them. Set must have validated them.
func (a Attributes) TakeOptions() domain.OptionsChange {
	var change domain.OptionsChange
	for _, option := range domain.AllOptions {
		if _, given := a[option.SQSName]; given {
			option.Copy(&change, a.option(option))
			delete(a, option.SQSName)
		}
	}
	return change
}

// option returns options in which only the given one is set. It has its default if the attribute is absent.
func (a Attributes) option(option domain.Option) domain.Options {
	parsed, err := option.Parse(a[option.SQSName])
	if err != nil {
		return domain.Options{}
	}
	return parsed
}

// addOptions adds an attribute for each option that does not have its default.
func (a Attributes) addOptions(values domain.Options) {
	for _, option := range domain.AllOptions {
		if !option.IsDefault(values) {
			a[option.SQSName] = option.Text(values)
		}
	}
}
