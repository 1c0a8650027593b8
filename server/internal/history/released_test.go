package history

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/server/internal/parttest"
)

func TestReleasedHistory(t *testing.T) { parttest.EachRelease(t, testReleasedHistory) }

func testReleasedHistory(t *testing.T, r parttest.Release) {
	want := map[string]struct {
		times    [4]time.Time
		hashes   [3]string
		files    string
		revision Revision
		marker   bool // the release writes config-override
	}{
		"2cc9f569": {
			times: [4]time.Time{
				r.Time(14, 167473264), r.Time(20, 348379719), r.Time(22, 322975370), r.Time(23, 445910925),
			},
			hashes: [3]string{
				"026fa8b6bd584d55cf8939fb64f94b270ec18f9920c82401a78b919ca81919ec",
				"84250644c87e00f6cdb2bfac777899e171f6b836e35494a46025a3a807058e4b",
				"804d1fe7644648b785d0b83255cc747edba486d82cd86de8353a0f585731cc55",
			},
			files: "11b21a8fea1ad9455057d484f992b1d88a324fb8b830f821550a482642933d4f",
		},
		"50af88c4": {
			times: [4]time.Time{
				r.Time(16, 956812226), r.Time(21, 279070562), r.Time(37, 834152680), r.Time(38, 255867832),
			},
			hashes: [3]string{
				"6bf1a4d60799d9a75c741a46f34b9579a32da7880cca01692517a39e2a703380",
				"06b5aebd9a4bc05a6b86aa9ff97def3edd8676145849a1df8928ae62ebd9a42a",
				"bb6b97052ae0622c931b4a01bf5af2c40392a08b27cc64645d45d34b416f58af",
			},
			files:    "4c9d9537571f5a048014c3a360693d5840a81052b9fcd66af8405ebdcc35f5ab",
			revision: Revision{Time: 1798522238253, RolledOut: true},
			marker:   true,
		},
		"57d7eaf5": {
			times: [4]time.Time{
				r.Time(16, 920977850), r.Time(20, 310503842), r.Time(41, 64178142), r.Time(41, 368567216),
			},
			hashes: [3]string{
				"6bf1a4d60799d9a75c741a46f34b9579a32da7880cca01692517a39e2a703380",
				"06b5aebd9a4bc05a6b86aa9ff97def3edd8676145849a1df8928ae62ebd9a42a",
				"bb6b97052ae0622c931b4a01bf5af2c40392a08b27cc64645d45d34b416f58af",
			},
			files:    "4c9d9537571f5a048014c3a360693d5840a81052b9fcd66af8405ebdcc35f5ab",
			revision: Revision{Time: 1798669421367, RolledOut: true},
			marker:   true,
		},
		"cc979cd0": {
			times: [4]time.Time{
				r.Time(7, 658113580), r.Time(10, 929392009), r.Time(27, 26375010), r.Time(27, 366606467),
			},
			hashes: [3]string{
				"947371621e4bac3487658afe4408569ff4bbd7deacea1de2d118111a5155c572",
				"b0fc37316b17a973769b491fc40957f490006aaf8ff9a82fe39db89795f81ab0",
				"aacbdd4a684352714ca4bb238e8ea346a724dc55be786d5977797449aee94c84",
			},
			files:    "be0b15aefec19d2a05d8e0cf91cc080d08a2ffcf2141ec4df8eb631c8789a21b",
			revision: Revision{Time: 1798915647366, RolledOut: true},
			marker:   true,
		},
		"ab1f96c7": {
			times: [4]time.Time{
				r.Time(-11, 889422612), r.Time(0, 354311450), r.Time(18, 299136488), r.Time(18, 642998284),
			},
			hashes: [3]string{
				"947371621e4bac3487658afe4408569ff4bbd7deacea1de2d118111a5155c572",
				"b0fc37316b17a973769b491fc40957f490006aaf8ff9a82fe39db89795f81ab0",
				"aacbdd4a684352714ca4bb238e8ea346a724dc55be786d5977797449aee94c84",
			},
			files:    "be0b15aefec19d2a05d8e0cf91cc080d08a2ffcf2141ec4df8eb631c8789a21b",
			revision: Revision{Time: 1799579478642, RolledOut: true},
			marker:   true,
		},
	}[r.Name]
	files := parttest.ReleasedConfig(t)
	h := Open("config-history.json.gz", slog.New(slog.NewTextHandler(t.Output(), nil)))

	// The configurations differ from weir.yaml only in the servers of one service.
	const third = `, { url: "http://10.0.1.3:8080" }`
	withServers := func(file, servers string) Snapshot {
		text := strings.Replace(string(files.Texts()[0].Data), third, servers, 1)
		return Snapshot{Texts: []config.Text{{File: file, Data: []byte(text)}}}
	}
	rollback := admin.ConfigRecord{
		Number: 4, At: want.times[3], Hash: want.hashes[0], Origin: "rollback to 1", By: "alice", Changed: 1, Removed: 2,
	}
	parttest.CheckReleased(t, "history", historyState{
		Format: 1,
		Records: []Record{
			{
				ConfigRecord: admin.ConfigRecord{Number: 1, At: want.times[0], Hash: want.hashes[0], Origin: "start"},
				Snapshot:     withServers("weir.yaml", ""),
			},
			{
				ConfigRecord: admin.ConfigRecord{
					Number: 2, At: want.times[1], Hash: want.hashes[1],
					Origin: "file change", Added: 1, Changed: 1,
				},
				Snapshot: withServers("weir.yaml", third),
			},
			{
				ConfigRecord: admin.ConfigRecord{
					Number: 3, At: want.times[2], Hash: want.hashes[2],
					Origin: "apply", By: "alice", Added: 1, Changed: 1, TakenBack: true,
				},
				Snapshot: withServers("next.yaml", third+`, { url: "http://10.0.1.4:8080" }`),
			},
			{ConfigRecord: rollback, Snapshot: withServers("weir.yaml", "")},
		},
		Ignored:  &IgnoredFiles{Sum: want.files, Since: rollback},
		Revision: want.revision,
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

	err = Open("lost.json.gz", h.log).CheckLostOverride(files)
	if detected := err != nil; detected != want.marker {
		t.Errorf("without the history: got error %v, want an error = %t", err, want.marker)
	}
}

// The checksums are those that release 0.6.0 shows in "weir config history" and "weir cluster nodes".
func TestReleasedChecksums(t *testing.T) {
	for _, tt := range []struct{ file, hash, cluster string }{
		{"providers-minimal.yaml", "896dd373743d4f4e68afbb5ca70d8210c6af3104fad2869183e3cab1221c74bb", "d6dc5134eb33"},
		{"providers-full.yaml", "be2a905643d2b10e25330b70711759c49b6caed45fb06e89a6fab2f4c6da963b", "e1a06d03defa"},
		{"checks.yaml", "ad90fc5e9232e6e088fbd6fda9e48bf2d0da45822233bc13da83c6a7a170273b", "3cdbbcb0067f"},
	} {
		cfg := parttest.HashedConfig(t, tt.file)
		if got := Hash(cfg); got != tt.hash {
			t.Errorf("%s: got the hash %s, want %s: an upgrade would add a record to the history, and the next "+
				"rollback would change nothing", tt.file, got, tt.hash)
		}
		if got := fmt.Sprintf("%016x", ClusterSum(cfg))[:12]; got != tt.cluster {
			t.Errorf("%s: got the cluster's checksum %s, want %s: during an upgrade, nodes with the same files would "+
				"report different configurations", tt.file, got, tt.cluster)
		}
	}
}
