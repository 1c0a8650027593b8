package weirtest

import "testing"

// CheckEven fails unless things have happened evenly over a time. tenths says how many did in each tenth of it, the last one with all that came
// later; all is how many there may be. A busy machine makes them late, and then several at once, but never early.
func CheckEven(t testing.TB, tenths []int, all int) {
	t.Helper()
	sum := 0
	for i, n := range tenths[:9] {
		if sum += n; sum > all*(i+2)/10+2 {
			t.Errorf("%d of %d came by the end of tenth %d: %v", sum, all, i+1, tenths)
		}
	}
	if sum == 0 && tenths[9] >= 10 {
		t.Errorf("all %d came at the end", tenths[9])
	}
}
