package topology

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"log/slog"
	"net/netip"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/internal/outcome"
	"github.com/weirlb/weir/internal/stick"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/handover"
	"github.com/weirlb/weir/server/internal/parttest"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/primaries"
	"github.com/weirlb/weir/server/internal/tlsstore"
	"github.com/weirlb/weir/upstream"
)

// releasedRedis has the checksums of the Redis servers that a release has seen.
type releasedRedis struct {
	history uint64
	claim   uint32
}

var (
	redisOf50af88c4 = releasedRedis{11840841288898380801, 3901051893}
	redisOf57d7eaf5 = releasedRedis{7923975475036057537, 1000607305}
	redisOfcc979cd0 = releasedRedis{4536878376611997173, 4099361190}
)

// primaries returns the record of a Redis service whose replica was promoted at a time in Unix milliseconds.
func (r releasedRedis) primaries(promoted int64) primaries.Entries {
	addr := netip.MustParseAddrPort
	return primaries.Entries{plan.TCP.Key("db"): {Listed: "10.0.1.2:6379", Record: health.PrimaryRecord{
		Addr: addr("10.0.1.2:6379"), Term: promoted, Since: promoted,
		Lineage: health.Lineage{History: r.history},
		Fences: []health.Fence{
			{Addr: addr("10.0.1.1:6379"), Kind: health.Replaced, Claim: r.claim, Version: promoted},
		},
	}}}
}

// standalonePrimariesOfcc979cd0 returns records with the additions of format 2: Data, Directory and Failover.
func standalonePrimariesOfcc979cd0() primaries.Entries {
	addr := netip.MustParseAddrPort
	all := redisOfcc979cd0.primaries(1798915632680)
	all[plan.TCP.Key("ledger")] = primaries.Entry{Listed: "10.0.1.1:5432", Record: health.PrimaryRecord{
		Addr: addr("10.0.1.1:5432"), Since: 1798915627585,
		Lineage: health.Lineage{System: 14576235022852403207, Timeline: 1},
		Data:    health.DataIdentity{ID: 14576235022852403207, Since: 1798915627585},
	}}
	all[plan.TCP.Key("stock")] = primaries.Entry{Listed: "10.0.1.1:3306", Record: health.PrimaryRecord{
		Addr: addr("10.0.1.1:3306"), Since: 1798915627539, Directory: health.DataDirectory{MinTransactions: 2627},
	}}
	all[plan.TCP.Key("queue")] = primaries.Entry{Record: health.PrimaryRecord{
		Addr: addr("10.0.1.2:6379"), Term: 1798915632450, Since: 1798915632450, Failover: true,
	}}
	return all
}

// standalonePrimariesOfab1f96c7 returns records with the additions of format 3: Server, Located and Groups, and a
// fence's Server, Left and WasReplica.
func standalonePrimariesOfab1f96c7() primaries.Entries {
	addr := netip.MustParseAddrPort
	return primaries.Entries{
		plan.TCP.Key("carts"): {Listed: "server carts.example.com:6381", Record: health.PrimaryRecord{
			Addr: addr("10.0.1.2:6381"), Server: health.ServerID{Run: 2826302000}, Term: 1799579458208,
			Since: 1799579458208, Revision: 1799579458208, Lineage: health.Lineage{History: 7813336070519068163},
			Fences: []health.Fence{{
				Addr: addr("10.0.1.1:6381"), Kind: health.Replaced, Claim: 3182229178, Version: 1799579458208,
				Server: health.ServerID{Run: 842955129},
			}},
			Directory: health.DataDirectory{Written: 28}, Groups: health.GroupNames{2365913655},
		}},
		plan.TCP.Key("db"): {Listed: "10.0.1.2:6379", Record: health.PrimaryRecord{
			Addr: addr("10.0.1.2:6379"), Server: health.ServerID{Run: 2249197831}, Term: 1799579458651,
			Since: 1799579458651, Revision: 1799579458651, Lineage: health.Lineage{History: 3219782805163573635},
			Fences: []health.Fence{{
				Addr: addr("10.0.1.1:6379"), Kind: health.Replaced, Claim: 3636627967, Version: 1799579458651,
				Server: health.ServerID{Run: 1257639425},
			}},
			Directory: health.DataDirectory{Written: 28},
		}},
		plan.TCP.Key("jobs"): {Listed: "server jobs.example.com:6380", Record: health.PrimaryRecord{
			Addr: addr("10.0.1.2:6380"), Server: health.ServerID{Run: 768029344}, Term: 1799579457832,
			Since: 1799579457832, Lineage: health.Lineage{History: 13605622988294332524},
			Fences: []health.Fence{{
				Addr: addr("10.0.1.1:6380"), Kind: health.Rival, Claim: 4151380948, Version: 1799579457832,
				Server: health.ServerID{Run: 3263384545}, Left: true,
			}},
		}},
		plan.TCP.Key("ledger"): {Listed: "10.0.1.1:5432", Record: health.PrimaryRecord{
			Addr: addr("10.0.1.1:5432"), Server: health.ServerID{Run: 4154738118}, Located: 1799579457471,
			Since: 1799579449890, Revision: 1799579455258,
			Lineage:   health.Lineage{System: 4000323056436123016, Timeline: 1},
			Data:      health.DataIdentity{ID: 4000323056436123016, Since: 1799579449890},
			Directory: health.DataDirectory{Written: 22022072},
		}},
		plan.TCP.Key("queue"): {Record: health.PrimaryRecord{
			Addr: addr("10.0.1.2:6379"), Term: 1799579456557, Since: 1799579456557, Failover: true,
		}},
		plan.TCP.Key("sessions"): {Listed: "server db1.example.com:6382", Record: health.PrimaryRecord{
			Addr: addr("10.0.1.1:6382"), Server: health.ServerID{Name: 333258216, Run: 3976069191},
			Since: 1799579450574, Revision: 1799579456639,
			Lineage: health.Lineage{History: 13568897367651430784},
			Fences: []health.Fence{{
				Addr: addr("10.0.1.2:6382"), Kind: health.Rival, Claim: 4201059519, Version: 1799579456639,
				Server: health.ServerID{Name: 202544411, Run: 772943314}, WasReplica: true,
			}},
			Directory: health.DataDirectory{Written: 28},
		}},
		plan.TCP.Key("stock"): {Listed: "10.0.1.1:3306", Record: health.PrimaryRecord{
			Addr: addr("10.0.1.1:3306"), Server: health.ServerID{Self: 2248252156, Run: 2329973411},
			Since: 1799579449850, Revision: 1799579483958,
			Directory: health.DataDirectory{
				MinTransactions: 2629,
				Restart:         health.RestartPoint{Server: 12638134423997487868, MinLSN: 822678, MaxLSN: 920059},
			},
		}},
	}
}

func clusterPrimariesOfab1f96c7() primaries.Entries {
	addr := netip.MustParseAddrPort
	return primaries.Entries{
		plan.TCP.Key("db"): {Listed: "10.0.1.2:6379", Record: health.PrimaryRecord{
			Addr: addr("10.0.1.2:6379"), Server: health.ServerID{Run: 2249197831}, Term: 1799579457178,
			Since: 1799579457178, Revision: 1799579457178, Lineage: health.Lineage{History: 3219782805163573635},
			Fences: []health.Fence{{
				Addr: addr("10.0.1.1:6379"), Kind: health.Replaced, Claim: 3636627967, Version: 1799579457178,
				Server: health.ServerID{Run: 1257639425},
			}},
			Directory: health.DataDirectory{Written: 28},
		}},
	}
}

func TestReleasedPrimaries(t *testing.T) {
	parttest.EachRelease(t, func(t *testing.T, r parttest.Release) {
		want := map[string]struct{ alone, clustered primaries.Entries }{
			"2cc9f569": {}, // stored no primaries
			"50af88c4": {redisOf50af88c4.primaries(1798522222252), redisOf50af88c4.primaries(1798522222284)},
			"57d7eaf5": {redisOf57d7eaf5.primaries(1798669402127), redisOf57d7eaf5.primaries(1798669402029)},
			"cc979cd0": {standalonePrimariesOfcc979cd0(), redisOfcc979cd0.primaries(1798915632730)},
			"ab1f96c7": {standalonePrimariesOfab1f96c7(), clusterPrimariesOfab1f96c7()},
		}[r.Name]
		check := func(path string, want primaries.Entries) {
			got := primaries.Read(path, slog.New(slog.NewTextHandler(t.Output(), nil)))
			parttest.CheckReleased(t, path, want, got, cmp.AllowUnexported(primaries.Entry{}))
		}
		check(primaries.Path(nil, "."), want.alone)
		check(primaries.Path(&plan.Cluster{StateFile: "cluster-prod-lb-1.json"}, "."), want.clustered)
	})
}

// The sources of a released configuration must find their results, so the keys in the file must not change.
func TestReleasedDNSResults(t *testing.T) {
	parttest.EachReleaseSince(t, "57d7eaf5", testReleasedDNSResults)
}

func testReleasedDNSResults(t *testing.T, r parttest.Release) {
	addr := netip.MustParseAddrPort
	times := map[string]struct{ orders, cache, used time.Time }{
		"57d7eaf5": {r.Time(16, 859967462), r.Time(43, 696149217), r.Time(47, 438999904)},
		"cc979cd0": {r.Time(32, 418761374), r.Time(34, 933859076), r.Time(36, 953714349)},
		"ab1f96c7": {r.Time(23, 730992693), r.Time(23, 829186687), r.Time(23, 978555113)},
	}[r.Name]
	want := map[string]dnsResult{
		"orders": {Answered: times.orders, Used: times.used, Servers: []dnsServer{
			{addr("10.0.1.1:5432"), "db1.example.com", 5, 10}, {addr("10.0.1.2:5433"), "db2.example.com", 1, 20},
		}},
		"cache": {Answered: times.cache, Used: times.used, Servers: []dnsServer{
			{addr("10.0.1.3:6379"), "cache.example.com", 1, 0},
		}},
	}
	saved, err := readDNSResults(DNSResultsFile)
	if err != nil {
		t.Fatal(err)
	}
	active := mustCompile(t, string(parttest.Read(t, "standalone.yaml")))
	results := newDNSResults(nil, nil)
	results.latest.Store(saved)
	got := map[string]dnsResult{}
	for service := range want {
		for _, p := range active.Services[plan.TCP.Key(service)].Pool.Sources {
			got[service], _ = results.find(active, &source{plan: p}, r.Time(50, 0))
		}
	}
	parttest.CheckReleased(t, DNSResultsFile, want, got)
}

func TestReleasedOverrides(t *testing.T) {
	parttest.EachReleaseSince(t, "cc979cd0", testReleasedOverrides)
}

func testReleasedOverrides(t *testing.T, r parttest.Release) {
	times := map[string]struct{ drain, weight int64 }{
		"cc979cd0": {1798915649166, 1798915649326},
		"ab1f96c7": {1799579480230, 1799579480399},
	}[r.Name]
	stamp := func(wall int64) cluster.Timestamp { return cluster.Timestamp{Wall: wall, Node: "local"} }
	topo, closeAll := openTopology(t)
	defer closeAll()
	parttest.CheckReleased(t, OverridesFile, []cluster.OperatorOrder{
		{
			Target: cluster.Target{Service: "orders", Backend: netip.MustParseAddrPort("10.0.1.1:5432")},
			Aspect: cluster.Drain, On: true, Within: 300, By: "alice", Stamp: stamp(times.drain),
		},
		{
			Target: cluster.Target{Service: "orders", Backend: netip.MustParseAddrPort("10.0.1.2:5433")},
			Aspect: cluster.Weight, On: true, Value: 3, By: "alice", Stamp: stamp(times.weight),
		},
	}, new(overrideFile).open(topo.loop, "."))
}

// A restart must find the same key that an upgrade passes on.
func TestReleasedCookieKey(t *testing.T) {
	parttest.EachReleaseSince(t, "cc979cd0", func(t *testing.T, r parttest.Release) {
		key := new(cookieKey).get(".", false, slog.New(slog.NewTextHandler(t.Output(), nil)))
		parttest.CheckReleased(t, CookieKeyFile, releasedOfferOf(r).cookieKey, base64.StdEncoding.EncodeToString(key))
	})
}

// releasedOffer has the values in which the samples of upgrade-offer.json differ.
type releasedOffer struct {
	backends  []backendState
	primaries primaries.Entries
	stickID   uint64 // the server of the only client in the stick table

	drain, weight, share, beforeUndrain, undrain, hold int64 // times of commands

	heldUntil, ticketCreated       time.Time
	cookieKey, ticketKey, resetKey string
}

func releasedOfferOf(r parttest.Release) releasedOffer {
	addr := netip.MustParseAddrPort
	return map[string]releasedOffer{
		"2cc9f569": {
			backends: []backendState{
				{
					Key: upstream.Key{Service: "files@http", Addr: addr("10.0.0.12:81")}, Health: upstream.Down,
					Since: r.Time(14, 195894062), At: r.Time(28, 525222249), Duration: 393447, Streak: 8,
					Error: "connect: connection refused",
				},
				{
					Key: upstream.Key{Service: "files@http", Addr: addr("10.0.0.12:32770")}, Health: upstream.Up,
					Since: r.Time(14, 200913026), At: r.Time(27, 350857710), Duration: 3480665, Streak: 8,
				},
			},

			drain: 1798271604512, weight: 1798271604574, share: 1798271604650,
			beforeUndrain: 1798271604705, undrain: 1798271604788, hold: 1798271609039,
			heldUntil: r.Time(59, 39007074), ticketCreated: r.Time(14, 157911256),

			cookieKey: "uddhLQpJWNEK8IUZGDif16huin/SoK2sLwZ5UPOm54s=",
			ticketKey: "I6HZ8G/oWzgzengZm13tqBwQhOfL6dD0CIk8Lad8QxE=",
			resetKey:  "rnZrRUNMKVZOYUdAyXX5O8pgt8lkG99vBnR/z+eQXWk=",
		},
		"50af88c4": {
			backends: []backendState{
				{
					Key: upstream.Key{Service: "db", Addr: addr("10.0.1.1:6379")}, Health: upstream.Down,
					Since: r.Time(22, 282718905), At: r.Time(43, 850598972), Duration: 789331, Streak: 17,
					Error: "connect: connection refused", CheckedRole: "redis primary",
					Decision: cluster.Decision{
						State: cluster.Down, Cause: cluster.OwnFailure,
						Since: r.Time(22, 284083213),
					},
				},
				{
					Key: upstream.Key{Service: "db", Addr: addr("10.0.1.2:6379")}, Health: upstream.Up,
					Since: r.Time(22, 284725077), At: r.Time(44, 352651908), Duration: 1176967, Streak: 13,
					CheckedRole: "redis primary", Role: "primary", InService: r.Time(22, 285039026),
					Decision: cluster.Decision{
						State: cluster.Up, Cause: cluster.OwnSuccess,
						Since: r.Time(22, 286413864),
					},
				},
				{
					Key: upstream.Key{Service: "files@http", Addr: addr("10.0.0.12:81")}, Health: upstream.Down,
					Since: r.Time(16, 977663335), At: r.Time(44, 525660883), Duration: 388088, Streak: 16,
					Error: "connect: connection refused",
					Decision: cluster.Decision{
						State: cluster.Down, Cause: cluster.OwnFailure, Down: 1,
						Since: r.Time(16, 977683031), Looked: r.Time(16, 973558978),
					},
				},
				{
					Key: upstream.Key{Service: "files@http", Addr: addr("10.0.0.12:32770")}, Health: upstream.Up,
					Since: r.Time(16, 976962471), At: r.Time(43, 350139575), Duration: 2791815, Streak: 15,
					Decision: cluster.Decision{
						State: cluster.Up, Cause: cluster.OwnSuccess, Up: 1,
						Since: r.Time(16, 976979693), Looked: r.Time(16, 973558978),
					},
				},
			},
			primaries: redisOf50af88c4.primaries(1798522222284),
			stickID:   0x50964c8002,

			drain: 1798522238658, weight: 1798522239028, share: 1798522239378,
			beforeUndrain: 1798522239378, undrain: 1798522240100, hold: 1798522244283,
			heldUntil: r.Time(74, 283331102), ticketCreated: r.Time(16, 878266192),

			cookieKey: "AFL0P/LZ+96N51Vn7CpwP4ENTmtf/C0HK91OzJQemhw=",
			ticketKey: "6oRdbDInpZHCm1zrn/+f6MFfo5xWLZfmWV7onS/kgac=",
			resetKey:  "u2UXtfBEiuXXODOAd53AK5DCJlZKiZ9ykWimq5dSYZk=",
		},
		"57d7eaf5": {
			backends: []backendState{
				{
					Key: upstream.Key{Service: "db", Addr: addr("10.0.1.1:6379")}, Health: upstream.Down,
					Since: r.Time(22, 27822814), At: r.Time(45, 979006041), Duration: 393241, Streak: 18,
					Error: "connect: connection refused", CheckedRole: "redis primary",
					Decision: cluster.Decision{
						State: cluster.Down, Cause: cluster.OwnFailure,
						Since: r.Time(22, 27936938),
					},
				},
				{
					Key: upstream.Key{Service: "db", Addr: addr("10.0.1.2:6379")}, Health: upstream.Up,
					Since: r.Time(22, 29372631), At: r.Time(46, 427551999), Duration: 1837789, Streak: 14,
					CheckedRole: "redis primary", Role: "primary", InService: r.Time(22, 29629091),
					Decision: cluster.Decision{
						State: cluster.Up, Cause: cluster.OwnSuccess,
						Since: r.Time(22, 29634252),
					},
				},
				{
					Key: upstream.Key{Service: "files@http", Addr: addr("10.0.0.12:81")}, Health: upstream.Down,
					Since: r.Time(16, 935723487), At: r.Time(44, 525675695), Duration: 369861, Streak: 15,
					Error: "connect: connection refused", InService: r.Time(42, 624078058),
					Decision: cluster.Decision{
						State: cluster.Down, Cause: cluster.OwnFailure, Down: 1,
						Since: r.Time(16, 948293175),
					},
				},
				{
					Key: upstream.Key{Service: "files@http", Addr: addr("10.0.0.12:32770")}, Health: upstream.Up,
					Since: r.Time(16, 939187216), At: r.Time(45, 350119830), Duration: 5821885, Streak: 15,
					InService: r.Time(42, 624078058),
					Decision: cluster.Decision{
						State: cluster.Up, Cause: cluster.OwnSuccess, Up: 1, Since: r.Time(16, 939423571),
					},
				},
			},
			primaries: redisOf57d7eaf5.primaries(1798669402029),
			stickID:   0x50964c8002,

			drain: 1798669421633, weight: 1798669421881, share: 1798669422122,
			beforeUndrain: 1798669422363, undrain: 1798669422623, hold: 1798669426276,
			heldUntil: r.Time(76, 276611917), ticketCreated: r.Time(16, 778870258),

			cookieKey: "adka+5Nc3bAs/t5D8OU2gqBR8NaW/lzJZEi9ZTMCvkQ=",
			ticketKey: "LiUG3ao/+fU2qTPQxvNYXyJfY3d9PeYdlCE+1llsTw0=",
			resetKey:  "ZlmlYumeksxE5glqk8nmOAOSNa24bmEAudNfZ2lbUBI=",
		},
		"cc979cd0": {
			backends: []backendState{
				{
					Key: upstream.Key{Service: "db", Addr: addr("10.0.1.1:6379")}, Health: upstream.Down,
					Since: r.Time(12, 732382912), At: r.Time(31, 475983507), Duration: 72632, Streak: 12,
					Error: "connect: connection refused", FailingSince: r.Time(10, 901436207),
					CheckedRole: "redis primary",
					Replication: health.Replication{LastRole: "primary"},
					Decision: cluster.Decision{
						State: cluster.Down, Cause: cluster.OwnFailure,
						Since: r.Time(12, 732422444),
					},
				},
				{
					Key: upstream.Key{Service: "db", Addr: addr("10.0.1.2:6379")}, Health: upstream.Up,
					Since: r.Time(12, 737564817), At: r.Time(30, 925114449), Duration: 1352417, Streak: 11,
					CheckedRole: "redis primary", Role: "primary", InService: r.Time(12, 737639245),
					Replication: health.Replication{LastRole: "primary", RoleChanged: r.Time(12, 732124033)},
					Decision: cluster.Decision{
						State: cluster.Up, Cause: cluster.OwnSuccess,
						Since: r.Time(12, 737643487),
					},
				},
				{
					Key: upstream.Key{Service: "files@http", Addr: addr("10.0.0.12:81")}, Health: upstream.Down,
					Since: r.Time(7, 755848646), At: r.Time(32, 529203131), Duration: 184679, Streak: 14,
					Error: "connect: connection refused", FailingSince: r.Time(7, 705152623),
					InService: r.Time(28, 489676082),
					Decision: cluster.Decision{
						State: cluster.Down, Cause: cluster.OwnFailure, Down: 1,
						Since: r.Time(7, 810147148),
					},
				},
				{
					Key: upstream.Key{Service: "files@http", Addr: addr("10.0.0.12:32770")}, Health: upstream.Up,
					Since: r.Time(7, 768007457), At: r.Time(31, 350965511), Duration: 3077197, Streak: 13,
					InService: r.Time(28, 489676082),
					Decision: cluster.Decision{
						State: cluster.Up, Cause: cluster.OwnSuccess, Up: 1,
						Since: r.Time(7, 777862191),
					},
				},
			},
			primaries: redisOfcc979cd0.primaries(1798915632730),
			stickID:   0x50964c8002,

			drain: 1798915647659, weight: 1798915647879, share: 1798915648057,
			beforeUndrain: 1798915648257, undrain: 1798915648489, hold: 1798915652516,
			heldUntil: r.Time(62, 516219823), ticketCreated: r.Time(7, 284708909),

			cookieKey: "5td/o/d8aRfI+0uIt7cHA8MQ1DYyjs/FtoNDb1ghRC4=",
			ticketKey: "sDR0nT0ziOAyX9lxSxDwsS2N+hM5JqDKsfWZ5gmCaG8=",
			resetKey:  "FMtQq6ZAHRrE7KGaGQvELxTIiYbVJBJ2ycQDcoGGO4I=",
		},
		"ab1f96c7": {
			backends: []backendState{
				{
					Key: upstream.Key{Service: "db", Addr: addr("10.0.1.1:6379")}, Health: upstream.Down,
					Since: r.Time(-4, 901688836), At: r.Time(23, 1034530), Duration: 378730,
					Error: "connect: connection refused", Streak: 17, FailingSince: r.Time(-5, 373638098),
					Outcome:     outcome.Outcome{Kind: outcome.Refused, PortClosed: true},
					CheckedRole: "redis primary",
					Decision: cluster.Decision{
						State: cluster.Down, Cause: cluster.OwnFailure, Since: r.Time(-4, 901770609),
					},
					Replication: health.Replication{LastRole: "primary"},
				},
				{
					Key: upstream.Key{Service: "db", Addr: addr("10.0.1.2:6379")}, Health: upstream.Up,
					Since: r.Time(-3, 207653403), At: r.Time(22, 975044269), Duration: 2906123, Streak: 15,
					Outcome: outcome.Outcome{Kind: outcome.Passed}, CheckedRole: "redis primary", Role: "primary",
					InService: r.Time(-3, 208057921),
					Decision: cluster.Decision{
						State: cluster.Up, Cause: cluster.OwnSuccess, Since: r.Time(-3, 208067569),
					},
					Replication: health.Replication{LastRole: "primary", RoleChanged: r.Time(-3, 197651112)},
				},
				{
					Key: upstream.Key{Service: "files@http", Addr: addr("10.0.0.12:81")}, Health: upstream.Down,
					Since: r.Time(-11, 972907261), At: r.Time(22, 526098166), Duration: 227286,
					Error: "connect: connection refused", Streak: 18, FailingSince: r.Time(-11, 944310328),
					Outcome:   outcome.Outcome{Kind: outcome.Refused, PortClosed: true},
					InService: r.Time(19, 644569716),
					Decision: cluster.Decision{
						State: cluster.Down, Cause: cluster.OwnFailure, Since: r.Time(-11, 990895917),
						Looked: r.Time(-11, 902575263), Down: 1,
					},
				},
				{
					Key: upstream.Key{Service: "files@http", Addr: addr("10.0.0.12:32770")}, Health: upstream.Up,
					Since: r.Time(-11, 990263323), At: r.Time(23, 350825329), Duration: 1388039, Streak: 18,
					Outcome: outcome.Outcome{Kind: outcome.Passed}, InService: r.Time(19, 644569716),
					Decision: cluster.Decision{
						State: cluster.Up, Cause: cluster.OwnSuccess, Since: r.Time(-11, 990895917),
						Looked: r.Time(-11, 902575263), Up: 1,
					},
				},
			},
			primaries: clusterPrimariesOfab1f96c7(),
			stickID:   0x50964c8002,

			drain: 1799579478906, weight: 1799579479125, share: 1799579479283,
			beforeUndrain: 1799579479457, undrain: 1799579479642, hold: 1799579483678,
			heldUntil: r.Time(53, 678636397), ticketCreated: r.Time(-11, 416350430),

			cookieKey: "6jieO8YbL4PVHRS8PymXne9gobeXcSekwIE+Vl0YTuU=",
			ticketKey: "FeuRwnxCxAwJwRRulNV8sC6BVhJn6rf1He5pWdo4DB4=",
			resetKey:  "gxZuxikTPedS6j2wXnf/14Fj/YRh0nQu/gv5O3n6KAM=",
		},
	}[r.Name]
}

func TestReleasedUpgradeOffer(t *testing.T) { parttest.EachRelease(t, testReleasedUpgradeOffer) }

func testReleasedUpgradeOffer(t *testing.T, r parttest.Release) {
	var m handover.Message
	var offer control.Parcel
	if err := errors.Join(json.Unmarshal(parttest.Read(t, "upgrade-offer.json"), &m), m.Decode(&offer.Values)); err != nil {
		t.Fatal(err)
	}
	topo, closeAll := openTopology(t)
	defer closeAll()
	topo.Import(&offer)
	if offer.Err() != nil {
		t.Fatal(offer.Err())
	}

	key := func(text string) []byte {
		b, err := base64.StdEncoding.DecodeString(text)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	stamp := func(wall int64) cluster.Timestamp { return cluster.Timestamp{Wall: wall, Node: "lb-1"} }
	addr := netip.MustParseAddrPort
	down, up := addr("10.0.0.12:81"), addr("10.0.0.12:32770")
	want := releasedOfferOf(r)
	parttest.CheckReleased(t, "state", inheritedState{
		Backends:  want.backends,
		Primaries: want.primaries,
		Sources: []sourceState{
			{Pool: plan.HTTP.Key("files"), Source: "file servers.json", Endpoints: []upstream.Endpoint{{Addr: down, Weight: 1}, {Addr: up, Weight: 1}}},
		},
		Overrides: []cluster.OperatorOrder{
			{
				Target: cluster.Target{Service: "files@http"},
				Aspect: cluster.Drain, By: "alice", Stamp: stamp(want.undrain), Over: want.beforeUndrain,
			},
			{
				Target: cluster.Target{Service: "shop@http", Backend: addr("10.0.1.1:8080")},
				Aspect: cluster.Drain, On: true, Within: 300, By: "alice", Stamp: stamp(want.drain),
			},
			{
				Target: cluster.Target{Service: "files@http", Backend: up},
				Aspect: cluster.Weight, On: true, Share: 2500, By: "alice", Stamp: stamp(want.share), Over: want.weight,
			},
			{
				Target: cluster.Target{Service: "shop@http", Backend: addr("10.0.1.2:8080")},
				Aspect: cluster.Weight, On: true, Value: 3, By: "alice", Stamp: stamp(want.weight), Over: want.drain,
			},
		},
		Holds: []holdState{{
			Hold:  cluster.Hold{Service: "shop@http", For: 30 * time.Second, By: "alice", Stamp: stamp(want.hold)},
			Until: want.heldUntil,
		}},
		CookieKey: key(want.cookieKey),
		Tickets:   []tlsstore.TicketKey{{Secret: key(want.ticketKey), Created: want.ticketCreated}},
		ResetKey:  key(want.resetKey),
	}, topo.inherited.state, cmp.AllowUnexported(primaries.Entry{}))

	tables := stick.NewTables(r.Time(50, 0))
	tables.Add(map[string]stick.Options{"clients": {Size: 100, Expire: time.Hour}}, r.Time(50, 0))
	var messages [][]byte
	offer.Get("stickTables", &messages)
	for _, message := range messages {
		if err := tables.Import(message); err != nil {
			t.Fatal(err)
		}
	}
	client := upstream.KeyOf(upstream.SourceIP, addr("10.0.0.11:0"), "")
	parttest.CheckReleased(t, "stick table entry", want.stickID, tables.Get("clients").Lookup(client))
}
