package weirtest

import (
	"strings"
	"testing"
)

func TestSkewClock(t *testing.T) {
	const source = "package time\n\nfunc Now() Time {\n" + clockReading + "\treturn Time{}\n}\n"
	const want = "package time\n\nfunc Now() Time {\n\tsec, nsec, mono := runtimeNow(); sec += -3600\n\treturn Time{}\n}\n"
	if got, err := skewClock(source, -3600); err != nil || got != want {
		t.Errorf("%v: %s", err, got)
	}
	for _, strange := range []string{"runtimeNow()", "func Now"} {
		if _, err := skewClock(strings.Replace(source, strange, "another", 1), 1); err == nil {
			t.Errorf("a source without %q is changed", strange)
		}
	}
}
