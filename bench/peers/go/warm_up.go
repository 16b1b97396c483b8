package main

import (
	"slices"
	"time"
)

// The rule and the bounds of bench/harness/warm-up.ts.
const (
	passesMin    = 2
	passesMax    = 10
	warmUpMax    = 4 * time.Second
	recentPasses = 2
	gain         = 0.9
)

// Repeats a pass, which returns the time per operation of each workload, until all rates are steady.
func warmUp(pass func() map[string]float64) {
	begin := time.Now()
	history := map[string][]float64{}
	for passes := 1; passes <= passesMax; passes++ {
		steady := true
		for name, ns := range pass() {
			history[name] = append(history[name], ns)
			steady = steady && isSteady(history[name])
		}
		if steady || (passes >= passesMin && time.Since(begin) >= warmUpMax) {
			return
		}
	}
}

func isSteady(times []float64) bool {
	earlier := len(times) - recentPasses
	return earlier > 0 && slices.Min(times[earlier:]) >= gain*slices.Min(times[:earlier])
}
