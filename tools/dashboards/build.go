package main

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/grafana/grafana-foundation-sdk/go/common"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/grafana/grafana-foundation-sdk/go/prometheus"
	"github.com/grafana/grafana-foundation-sdk/go/stat"
	"github.com/grafana/grafana-foundation-sdk/go/timeseries"
)

// board is a dashboard. Its panels are placed in rows, in this order.
type board struct {
	uid, title string
	panels     []panel
}

// panel shows one query.
type panel struct {
	title, unit, query, legend, says string
	// now shows the latest value instead of a curve.
	now     bool
	colours colours
	// zookeeper marks panels that only have data in clusters with ZooKeeper,
	// and kraft those that only have data without it.
	zookeeper, kraft bool
}

// The size of panels on Grafana's grid, which is 24 wide.
const (
	gridWidth                 = 24
	curveWidth, curveHeight   = 8, 8
	numberWidth, numberHeight = 4, 4
)

// source is the data source with the ID from the provisioning files.
func source() common.DataSourceRef {
	kind, uid := "prometheus", "belfry-prometheus"
	return common.DataSourceRef{Type: &kind, Uid: &uid}
}

// allClusters is the value of $cluster unless somebody selects clusters.
const allClusters = ".*"

func clusterVariable() *dashboard.QueryVariableBuilder {
	all := dashboard.VariableOption{
		Text:  dashboard.StringOrArrayOfString{String: new("All")},
		Value: dashboard.StringOrArrayOfString{String: new("$__all")},
	}
	return dashboard.NewQueryVariableBuilder("cluster").Label("Cluster").Datasource(source()).
		Description("Applies to the panels whose metrics have a cluster.").
		Query(dashboard.StringOrMap{String: new("label_values(belfry_scheduler_workers, cluster)")}).
		Refresh(dashboard.VariableRefreshOnTimeRangeChanged).Multi(true).IncludeAll(true).AllValue(allClusters).Current(all)
}

func (b board) json() ([]byte, error) {
	d := dashboard.NewDashboardBuilder(b.title).Uid(b.uid).Tags([]string{"belfry"}).
		Time("now-1h", "now").Refresh("10s").Timezone("browser").Tooltip(dashboard.DashboardCursorSyncCrosshair)
	d.Link(dashboard.NewDashboardLinkBuilder("Belfry").Type(dashboard.DashboardLinkTypeDashboards).Tags([]string{"belfry"}).IncludeVars(true).KeepTime(true))
	if slices.ContainsFunc(b.panels, func(p panel) bool { return strings.Contains(p.query, "$cluster") }) {
		d.WithVariable(clusterVariable())
	}
	var x, y, height uint32
	for i, p := range b.panels {
		w, h := uint32(curveWidth), uint32(curveHeight)
		if p.now {
			w, h = numberWidth, numberHeight
		}
		if x+w > gridWidth || i > 0 && b.panels[i-1].now != p.now {
			x, y = 0, y+height
		}
		height = h
		at := dashboard.GridPos{X: x, Y: y, W: w, H: h}
		x += w
		query := prometheus.NewDataqueryBuilder().Expr(p.query).LegendFormat(p.legend).RefId("A").Datasource(source())
		if p.now {
			d.WithPanel(stat.NewPanelBuilder().Id(uint32(i + 1)).Title(p.title).Description(p.says).Unit(p.unit).
				Datasource(source()).GridPos(at).WithTarget(query.Instant()).Mappings(neutralWithoutData()).
				Thresholds(dashboard.NewThresholdsConfigBuilder().Mode(dashboard.ThresholdsModeAbsolute).Steps(p.colours)))
			continue
		}
		d.WithPanel(timeseries.NewPanelBuilder().Id(uint32(i + 1)).Title(p.title).Description(p.says).Unit(p.unit).
			Datasource(source()).GridPos(at).AxisSoftMin(0).WithTarget(query.Range().Exemplar(true)).
			Legend(common.NewVizLegendOptionsBuilder().ShowLegend(true).DisplayMode(common.LegendDisplayModeList).Placement(common.LegendPlacementBottom)).
			Tooltip(common.NewVizTooltipOptionsBuilder().Mode(common.TooltipDisplayModeMulti).Sort(common.SortOrderDescending)))
	}
	made, err := d.Build()
	if err != nil {
		return nil, fmt.Errorf("dashboard %s: %w", b.title, err)
	}
	text, err := json.Marshal(made)
	if err != nil {
		return nil, err
	}
	return indented(text)
}
