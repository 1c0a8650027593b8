package history

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/server/internal/parttest"
)

func TestReleasedHistory(t *testing.T) {
	parttest.EnterReleasedState(t)
	files := parttest.ReleasedConfig(t)
	h := Open("config-history.json.gz", slog.New(slog.NewTextHandler(t.Output(), nil)))

	// The configurations differ from weir.yaml only in the servers of one service.
	const third = `, { url: "http://10.0.1.3:8080" }`
	withServers := func(file, servers string) Snapshot {
		text := strings.Replace(string(files.Texts()[0].Data), third, servers, 1)
		return Snapshot{Texts: []config.Text{{File: file, Data: []byte(text)}}}
	}
	const firstHash = "026fa8b6bd584d55cf8939fb64f94b270ec18f9920c82401a78b919ca81919ec"
	rollback := admin.ConfigRecord{
		Number: 4, At: parttest.ReleasedTime(23, 445910925), Hash: firstHash, Origin: "rollback to 1", By: "alice", Changed: 1, Removed: 2,
	}
	parttest.CheckReleased(t, "history", historyState{
		Format: 1,
		Records: []Record{
			{
				ConfigRecord: admin.ConfigRecord{Number: 1, At: parttest.ReleasedTime(14, 167473264), Hash: firstHash, Origin: "start"},
				Snapshot:     withServers("weir.yaml", ""),
			},
			{
				ConfigRecord: admin.ConfigRecord{
					Number: 2, At: parttest.ReleasedTime(20, 348379719), Hash: "84250644c87e00f6cdb2bfac777899e171f6b836e35494a46025a3a807058e4b",
					Origin: "file change", Added: 1, Changed: 1,
				},
				Snapshot: withServers("weir.yaml", third),
			},
			{
				ConfigRecord: admin.ConfigRecord{
					Number: 3, At: parttest.ReleasedTime(22, 322975370), Hash: "804d1fe7644648b785d0b83255cc747edba486d82cd86de8353a0f585731cc55",
					Origin: "apply", By: "alice", Added: 1, Changed: 1, TakenBack: true,
				},
				Snapshot: withServers("next.yaml", third+`, { url: "http://10.0.1.4:8080" }`),
			},
			{ConfigRecord: rollback, Snapshot: withServers("weir.yaml", "")},
		},
		Ignored: &IgnoredFiles{Sum: "11b21a8fea1ad9455057d484f992b1d88a324fb8b830f821550a482642933d4f", Since: rollback},
	}, h.state)

	// The rollback must survive the upgrade: weir.yaml has three servers, the active configuration two.
	ignored, active := h.OverrideOf(files)
	if ignored == nil {
		t.Fatal("weir.yaml replaces the rollback, although the file has not changed")
	}
	cfg, err := active.Config(files)
	if err != nil {
		t.Fatal(err)
	}
	if got := len(cfg.HTTP.Services["shop"].LoadBalancer.Servers); got != 2 {
		t.Errorf("the active configuration has %d servers, want 2", got)
	}
}
