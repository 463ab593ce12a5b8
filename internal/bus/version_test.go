package bus

import (
	"errors"
	"testing"
	"time"
)

func TestMemberOfAnOlderVersionIsRefused(t *testing.T) {
	res := &table{}
	older, newer := start(t, res, member("older"), "sesame"), start(t, res, member("newer"), "sesame")
	version := func(from Peer, _ []byte) ([]byte, error) { return []byte{from.Version}, nil }
	older.HandleRPC(40, version)
	newer.HandleRPC(40, version)
	newer.HandleOpen(40, version)
	newer.SetVersions(1, 2)
	ctx := within(t, time.Minute)
	eventually(t, "each knows the version of the other", func() bool {
		ofOlder, _ := older.Call(ctx, "newer", 40, nil)
		ofNewer, _ := newer.Call(ctx, "older", 40, nil)
		return string(ofOlder) == "\x01" && string(ofNewer) == "\x02"
	})

	newer.SetVersions(2, 2)
	if links := newer.Links(); len(links) != 0 {
		t.Errorf("connections remain: %+v", links)
	}
	eventually(t, "the older node is refused", func() bool {
		var refused *RefusedError
		_, err := older.Dial(ctx, ProtoRPC, "newer")
		return errors.As(err, &refused) && refused.Reason == DropVersion
	})
	eventually(t, "the newer node hangs up", func() bool {
		_, err := newer.Dial(ctx, ProtoRPC, "older")
		return errors.Is(err, ErrVersion)
	})
	eventually(t, "an open call is answered", func() bool {
		_, _, err := older.CallAddr(ctx, newer.Addr().String(), 40, nil)
		return err == nil
	})
}
