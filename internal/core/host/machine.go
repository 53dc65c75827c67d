package host

// Machine tells a machine from its clones. Fields that it does not reveal are empty.
type Machine struct {
	Hostname string `json:"hostname"`
	// ID is from /etc/machine-id, which a clone of a disk may keep. Hardware is the firmware's UUID, which a hypervisor
	// makes anew for each clone.
	ID       string `json:"machine_id,omitempty"`
	Hardware string `json:"product_uuid,omitempty"`
}

// Is reports whether m is the machine that was noted earlier. Machines get renamed, so the hostname only
// counts if nothing else was noted.
func (m Machine) Is(noted Machine) bool {
	if noted.ID == "" && noted.Hardware == "" {
		return m.Hostname == noted.Hostname
	}
	agree := func(a, b string) bool { return a == b || a == "" || b == "" }
	return agree(m.ID, noted.ID) && agree(m.Hardware, noted.Hardware)
}
