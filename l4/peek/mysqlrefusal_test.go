package peek

import "testing"

func TestMySQLRefusalHasAStateOnlyAfterTheHandshake(t *testing.T) {
	for number, want := range map[byte]string{0: "\x05\x00\x00\x00\xff\x1d\x04no", 3: "\x0b\x00\x00\x03\xff\x1d\x04#08S01no"} {
		if got := string(MySQLRefusal(number, "no")); got != want {
			t.Errorf("message %d is %q, want %q", number, got, want)
		}
	}
}
