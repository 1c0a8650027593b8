package health

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"testing"
	"time"
)

func TestMongoStanding(t *testing.T) {
	yes := func(name string) []byte { return bsonField(bsonBool, name, []byte{1}) }
	date := func(name string, ms uint64) []byte {
		return bsonField(bsonDate, name, binary.LittleEndian.AppendUint64(nil, ms))
	}
	set, linked := bsonTextField("setName", "rs"), bsonTextField("primary", "db:27017")
	written := bsonField(bsonObject, "lastWrite", encodeBSON(date("lastWriteDate", 1000)))
	for name, tt := range map[string]struct {
		hello []byte
		role  Role
		want  string
	}{
		"primary":    {encodeBSON(set, yes("isWritablePrimary")), Primary, ""},
		"standalone": {encodeBSON(yes("isWritablePrimary")), Primary, "not in a replica set"},
		"arbiter":    {encodeBSON(set, yes("arbiterOnly")), Replica, "neither"},
		"hidden":     {encodeBSON(set, yes("secondary"), yes("hidden")), Replica, "hidden"},
		"idle":       {encodeBSON(set, yes("secondary"), linked, written, date("localTime", 20_000)), Replica, ""},
		"behind":     {encodeBSON(set, yes("secondary"), linked, written, date("localTime", 52_000)), Replica, "30s behind"},
		"cut off":    {encodeBSON(set, yes("secondary"), written, date("localTime", 20_000)), Replica, "no replication link"},
	} {
		t.Run(name, func(t *testing.T) {
			hello, err := parseBSON(tt.hello)
			check(t, err, "")
			o := observation{start: time.Now(), end: time.Now(), standing: mongoStanding(hello)}
			check(t, new(Peers).observe(serverAddr("a"), o, RoleCheck{Want: tt.role, MaxLag: time.Second}), tt.want)
		})
	}
}

func FuzzMongoAnswer(f *testing.F) {
	set := bsonTextField("setName", "rs")
	f.Add(mongoCommand(set, bsonField(bsonBool, "isWritablePrimary", []byte{1}), bsonField(bsonObjectID, "electionId", make([]byte, 12))))
	f.Add(mongoCommand(set, bsonField(bsonBool, "secondary", []byte{1}), bsonField(bsonObject, "lastWrite", encodeBSON(set))))
	f.Fuzz(func(t *testing.T, message []byte) {
		a, err := readMongoAnswer(bufio.NewReader(bytes.NewReader(message)))
		if st := mongoStanding(a.document); err != nil && st.fault == nil {
			t.Errorf("got %+v despite %v, want a fault", st, err)
		}
	})
}
