package upstream

import "slices"

// checkIgnored is true for a UDP pool in panic mode whose backends all fail their health check or have a closed port.
// The fault may be the check's, so the pool ejects backends and uses backups as if it had no check.
type checkIgnored bool

func ignoresCheck(o *Options, backends []*Backend) checkIgnored {
	passes := func(b *Backend) bool {
		s := b.status.Load()
		return s.inRotation() && s.Health != Down && !b.PortClosed()
	}
	isDown := func(b *Backend) bool { return b.Health() == Down }
	enabled := o.Datagrams && o.PanicThreshold > 0
	return checkIgnored(enabled && slices.ContainsFunc(backends, isDown) && !slices.ContainsFunc(backends, passes))
}

// status returns the status by which the pool judges a backend.
func (ignored checkIgnored) status(b *Backend) *Status {
	if !ignored {
		return b.status.Load()
	}
	s := b.Status()
	s.Health = Unknown
	return &s
}

// selectBackends selects the backends that get new connections.
func selectBackends(o *Options, backends []*Backend) selection {
	if !ignoresCheck(o, backends) {
		return choosePreferred(backends, o.PanicThreshold)
	}
	s := choose(slices.DeleteFunc(slices.Clone(backends), (*Backend).Ejected), o.PanicThreshold)
	s.checkIgnored = true
	return s
}
