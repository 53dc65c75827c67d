package cmdutil

import (
	"fmt"
	"net"
	"os"
	"regexp"
	"strconv"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/policy"
	"github.com/belfry-cron/belfry/internal/core/text/textfile"
)

// CheckAddresses checks addresses to which hosts are to connect.
func CheckAddresses(flag string, addresses []string, needPort bool) error {
	if len(addresses) > host.MaxAddresses {
		return fmt.Errorf("%s: at most %d addresses", flag, host.MaxAddresses)
	}
	for _, address := range addresses {
		name, port, err := net.SplitHostPort(address)
		if err != nil && !needPort {
			name, port = address, "1"
		}
		number, err := strconv.ParseUint(port, 10, 16)
		ip := net.ParseIP(name)
		if err != nil || number == 0 || ip.IsUnspecified() || ip == nil && !regexp.MustCompile(`^[\w.-]{1,250}$`).MatchString(name) {
			return fmt.Errorf("%s %.80q: must be an address that hosts can connect to, such as cron.example.org:9397", flag, address)
		}
	}
	return nil
}

// ParseLabels reads the values of --label.
func ParseLabels(pairs []string) (map[string]string, error) {
	labels := map[string]string{}
	for _, pair := range pairs {
		if strings.TrimSpace(pair) == "" { // an empty variable, or a comma at its end
			continue
		}
		name, value, ok := strings.Cut(pair, "=")
		if !ok {
			return nil, fmt.Errorf("--label %.80q: must be NAME=VALUE, such as disk=ssd", pair)
		}
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		if err := job.CheckWorkerLabel(name, value); err != nil {
			return nil, fmt.Errorf("--label %.80q: %w", pair, err)
		}
		if earlier, twice := labels[name]; twice && earlier != value {
			return nil, fmt.Errorf("--label %s: set to both %q and %q, but a label can have only one value", name, earlier, value)
		}
		if labels[name] = value; len(labels) > job.MaxWorkerLabels {
			return nil, fmt.Errorf("--label: a worker may have at most %d labels", job.MaxWorkerLabels)
		}
	}
	return labels, nil
}

// ReadPolicy reads a worker's policy file.
func ReadPolicy(file string) (*policy.Policy, error) {
	text, err := textfile.Load(os.Open, file)
	if err != nil {
		return nil, fmt.Errorf("reading the policy: %w", err)
	}
	p, err := policy.Parse(text)
	if err != nil {
		return nil, fmt.Errorf("reading the policy: %s: %w", file, err)
	}
	return p, nil
}
