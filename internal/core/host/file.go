package host

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"hash/crc32"
)

// fileFormat is the format of the join files that this release writes. Any new field raises it,
// because the checksum covers the fields.
const fileFormat = 1

// File is a join file: all that a worker needs to connect.
type File struct {
	Format  int               `json:"belfry_join"`
	Name    string            `json:"name"`
	Cluster string            `json:"cluster"`
	Labels  map[string]string `json:"labels,omitempty"`
	Brokers []string          `json:"brokers"`
	Prefix  string            `json:"prefix"`

	// With TLS, the server must have the key with the fingerprint Trusts, or else a certificate
	// of CA (PEM), or else one that the system trusts.
	TLS        bool   `json:"tls"`
	Trusts     string `json:"trusts,omitempty"`
	CA         string `json:"ca,omitempty"`
	ServerName string `json:"server_name,omitempty"`

	Certificate string `json:"certificate,omitempty"`
	Key         string `json:"key,omitempty"`
	Mechanism   string `json:"mechanism"`
	User        string `json:"user"`
	Password    string `json:"password"`

	// Checksum tells a damaged file from one that is refused.
	Checksum uint32 `json:"checksum"`
}

// Encode returns the text of the file.
func (f File) Encode() ([]byte, error) {
	f.Format = fileFormat
	f.Checksum = f.sum()
	text, err := json.Marshal(f, json.Deterministic(true), jsontext.WithIndent("  "))
	return append(text, '\n'), err
}

func (f File) sum() uint32 {
	f.Checksum = 0
	text, _ := json.Marshal(f, json.Deterministic(true)) // Encode reports the error
	return crc32.ChecksumIEEE(text)
}

// ParseFile reads a join file. Its errors quote nothing of the text.
func ParseFile(text []byte) (File, error) {
	var f File
	switch err := json.Unmarshal(text, &f); {
	case len(bytes.TrimSpace(text)) == 0:
		return File{}, errors.New(`the file is empty. The "belfry host add" that wrote it may have failed`)
	case !bytes.Contains(text, []byte(`"belfry_join"`)):
		return File{}, errors.New(`not a join file, or truncated. Create one with "belfry host add"`)
	case f.Format > fileFormat:
		return File{}, fmt.Errorf("the file has format %d, and this release reads up to %d; upgrade Belfry on this host", f.Format, fileFormat)
	case err != nil:
		return File{}, errors.New("the file is truncated or damaged; copy it again")
	case f.Checksum != f.sum():
		return File{}, errors.New(`the file is damaged or was edited; copy it again, or make another with "belfry host add --replace"`)
	}
	return f, nil
}
