package cluster

import "strings"

// partMark separates the two names of a part. No name of a service has it.
const partMark = "\x1f"

// PartOf returns the Service of an order about one of the services that a weighted service distributes to: only its share there changes.
func PartOf(weighted, service string) string { return weighted + partMark + service }

// CutPart splits a result of PartOf. ok is false for other services.
func CutPart(service string) (weighted, part string, ok bool) { return strings.Cut(service, partMark) }

// mayShare reports whether the target can have a share in place of a weight.
func (t Target) mayShare() bool {
	_, _, isPart := CutPart(t.Service)
	return isPart || t.Backend.IsValid()
}
