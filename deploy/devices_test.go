package deploy

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestWorkerUnitAllowsDevices checks that no setting hides /dev/kvm from workers, or other devices
// from commands. ProtectClock= only does so before systemd 252, which `make suite NAME=systemd` cannot see.
func TestWorkerUnitAllowsDevices(t *testing.T) {
	unit, err := os.ReadFile("systemd/belfry-worker@.service")
	require.NoError(t, err)
	require.NotRegexp(t, `(?m)^(ProtectClock|PrivateDevices|DeviceAllow|DevicePolicy)=`, string(unit))
}
