package main

import "github.com/grafana/grafana-foundation-sdk/go/dashboard"

// colours are the thresholds of a number, in ascending order. The first has no value.
// Without them, Grafana shows any number in green, and in red from 80.
type colours []dashboard.Threshold

// some is the threshold for one event or more. increase() estimates, so it can return a fraction.
const some = 0.1

// neutral is for a number that is neither good nor bad.
func neutral() colours { return colours{{Color: "text"}} }

func redFrom(limit float64) colours { return colours{{Color: "green"}, {Color: "red", Value: &limit}} }

func orangeFrom(limit float64) colours {
	return colours{{Color: "green"}, {Color: "orange", Value: &limit}}
}

func atLeastOne() colours { return colours{{Color: "red"}, {Color: "green", Value: new(1.0)}} }

func exactlyOne() colours {
	return append(atLeastOne(), dashboard.Threshold{Color: "red", Value: new(2.0)})
}

// neutralWithoutData keeps "No data" from getting the first colour, which is often green.
func neutralWithoutData() []dashboard.ValueMapping {
	mapping := dashboard.NewSpecialValueMap()
	mapping.Options.Match = dashboard.SpecialValueMatchNullAndNan
	mapping.Options.Result = dashboard.ValueMappingResult{Text: new("No data"), Color: new("text")}
	return []dashboard.ValueMapping{{SpecialValueMap: mapping}}
}
