package election

import (
	"slices"
	"testing"
)

func TestMariaDBOwnsOnlyItsLatestTransactions(t *testing.T) {
	got := MariaDBOrigins(map[string]string{
		"server_id": "1", "gtid_current_pos": "0-2-9,5-1-3", "gtid_binlog_state": "0-1-7,0-2-9,5-1-3",
	})
	if want := []string{"5-1-"}; !slices.Equal(got.Own, want) {
		t.Errorf("got the origins %v, want %v", got.Own, want)
	}
}
