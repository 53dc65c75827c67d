// Command dashboards writes deploy/grafana/dashboards. It converts the tables
// of panels in this package into JSON with Grafana's Go SDK.
package main

import (
	"encoding/json/jsontext"
	"fmt"
	"os"
	"path/filepath"
)

const folder = "deploy/grafana/dashboards"

func main() {
	if err := write("."); err != nil {
		fmt.Fprintln(os.Stderr, "dashboards:", err)
		os.Exit(1)
	}
}

func write(root string) error {
	for _, b := range boards() {
		text, err := b.json()
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(root, folder, b.uid+".json"), text, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// indented formats JSON as in the committed files.
func indented(text []byte) ([]byte, error) {
	v := jsontext.Value(text)
	if err := v.Indent(jsontext.WithIndent("  ")); err != nil {
		return nil, err
	}
	return append(v, '\n'), nil
}
