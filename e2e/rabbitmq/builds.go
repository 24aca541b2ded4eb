package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"

	"dms/e2e"
)

// This file compares the source with another build. A second cluster of the source is the control, whose true ratio is 1.

const (
	// minRounds is the fewest for which a median has a 95% confidence interval.
	minRounds = 6
	// tolerance is how far the control may be from 1.
	tolerance = 0.05
)

func compareBuilds(ctx context.Context, o options, out io.Writer) error {
	if o.rounds < minRounds {
		return fmt.Errorf("-against needs at least %d rounds", minRounds)
	}
	folder, err := os.MkdirTemp("", "dms-builds-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(folder)
	source, err := e2e.Build(ctx, folder)
	other := o.against
	if _, missing := os.Stat(other); missing != nil && err == nil {
		other, err = e2e.BuildRelease(ctx, other)
	}
	if err != nil {
		return err
	}
	var brokers []broker
	for i, binary := range []string{source, other, source} {
		var b broker
		if b, err = startBuild(ctx, o, i, binary); err != nil {
			break
		}
		brokers = append(brokers, b)
	}
	if err == nil {
		fmt.Fprintf(out, "%-64s %-10s %-20s %-20s\n", "Median ratio of a round (95% interval)", "Source", "To the other build", "To itself")
		err = compareLoad(ctx, o, o.rows(), brokers, func(r row, all results) { all.printRatios(out, r) })
	}
	for _, b := range brokers {
		err = errors.Join(err, b.close())
	}
	return err
}

func (all *results) printRatios(out io.Writer, r row) {
	for i, sides := range all {
		other, control := ratioOf(sides[0], sides[1]), ratioOf(sides[0], sides[2])
		fmt.Fprintf(out, "%-64s %-10.5g %-20s %-20s %s\n", r.name+": "+r.figures[i], medianOf(sides[0]).median, other, control, verdict(other, control))
	}
}

func verdict(other, control estimate) string {
	switch {
	case math.Abs(control.median-1) > tolerance:
		return "the machine is too noisy to tell"
	case other.low > 1:
		return "higher"
	case other.high < 1:
		return "lower"
	case other.low < 1-2*tolerance || other.high > 1+2*tolerance:
		return "the machine is too noisy to tell; add rounds"
	}
	return "within 10%"
}

// An estimate is a median with its 95% confidence interval.
type estimate struct{ median, low, high float64 }

func (e estimate) String() string { return fmt.Sprintf("%.2f (%.2f-%.2f)", e.median, e.low, e.high) }

// ratioOf compares the measurements of each round with each other, which removes slow changes in the speed of the machine.
func ratioOf(a, b []float64) estimate {
	ratios := make([]float64, len(a))
	for i := range a {
		ratios[i] = a[i] / b[i]
	}
	return medianOf(ratios)
}

// medianOf assumes no distribution, like benchstat: the number of values below the true median is binomial.
func medianOf(values []float64) estimate {
	sorted, n := slices.Sorted(slices.Values(values)), len(values)
	outside, exactly := 0, math.Pow(0.5, float64(n))
	for atMost := exactly; ; outside++ {
		exactly *= float64(n-outside) / float64(outside+1)
		if atMost += exactly; atMost > 0.025 {
			break
		}
	}
	return estimate{(sorted[(n-1)/2] + sorted[n/2]) / 2, sorted[outside], sorted[n-1-outside]}
}
