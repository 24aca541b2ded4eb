package definitions

import "dms/mapping/domain"

// changedOptions notes the options to which a definition gives a new value, and returns the change that sets them.
func (it *item) changedOptions(w wantedQueue) domain.OptionsChange {
	var change domain.OptionsChange
	current := it.queue.Options
	wanted := w.OptionsChange.ApplyTo(current)
	for _, option := range domain.AllOptions {
		if changes(it, option.Name, option.Value(current), option.Value(wanted)) {
			option.Copy(&change, wanted)
		}
	}
	return change
}

// resetOptions lists the options that the queue has and its definition omits. If this run prunes them, it returns the change that
// restores their defaults.
func (f fields) resetOptions(w wantedQueue) domain.OptionsChange {
	var change domain.OptionsChange
	current := f.queue.Options
	for _, option := range domain.AllOptions {
		extra := !option.IsGiven(w.OptionsChange) && !option.IsDefault(current)
		if f.resets(extra, option.Name, option.Value(current)) {
			option.Copy(&change, domain.Options{})
		}
	}
	return change
}
