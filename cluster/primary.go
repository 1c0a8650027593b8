package cluster

import "github.com/weirlb/weir/internal/clustertag"

// KindPrimary is the member's copy of which server of a service is the primary, in bytes that only the program understands.
const KindPrimary Kind = clustertag.PrimaryRecord

// KindStandby is the member's report on a service that uses one server at a time, in bytes that only the program understands.
const KindStandby Kind = clustertag.StandbyRecord

// PrimaryKey is the key of a service's copies.
func PrimaryKey(service string) Key { return Key(KindPrimary) + Key(service) }

// PrimaryService returns the service in a key of KindPrimary; ok is false for other keys.
func (k Key) PrimaryService() (service string, ok bool) {
	if k.Kind() != KindPrimary {
		return "", false
	}
	return string(k[1:]), true
}
