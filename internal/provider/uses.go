package provider

// Uses reports whether the options and the object's labels select the object.
func (options Options) Uses(o *Object) bool {
	labels, _ := parseLabels(o.Labels)
	return options.uses(o, labels)
}

func (options Options) uses(o *Object, labels *tree) bool {
	enable := labels.text("enable")
	if on, _ := isTrue(enable); enable == "" && options.HiddenByDefault || enable != "" && !on {
		return false
	}
	return options.Constraint == nil || options.Constraint.matches(o.Labels)
}
