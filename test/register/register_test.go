package register

import (
	"math"
	"testing"

	"github.com/anishathalye/porcupine"
)

// TestModel checks that the checker finds a lost write and a stale read, and that a write
// with unknown outcome may run at any time or never.
func TestModel(t *testing.T) {
	op := func(client int, op Op, call, ret int64, output any) porcupine.Operation {
		return porcupine.Operation{ClientId: client, Input: op, Call: call, Output: output, Return: ret}
	}
	write := func(v string) Op { return Op{Write: true, Value: v} }
	read := Op{Read: true}
	for name, c := range map[string]struct {
		ops []porcupine.Operation
		ok  bool
	}{
		"unsure, unseen":  {[]porcupine.Operation{op(0, write("a"), 0, math.MaxInt64, nil), op(1, write("b"), 0, 1, "+OK"), op(1, read, 2, 3, "b")}, true},
		"in order":        {[]porcupine.Operation{op(0, write("a"), 0, 1, "+OK"), op(1, read, 2, 3, "a")}, true},
		"lost":            {[]porcupine.Operation{op(0, write("a"), 0, 1, "+OK"), op(1, read, 2, 3, "")}, false},
		"stale":           {[]porcupine.Operation{op(0, write("a"), 0, 1, "+OK"), op(0, write("b"), 2, 3, "+OK"), op(1, read, 4, 5, "a")}, false},
		"unsure and late": {[]porcupine.Operation{op(0, write("a"), 0, math.MaxInt64, nil), op(1, read, 2, 3, ""), op(1, read, 4, 5, "a")}, true},
		"unsure and back": {[]porcupine.Operation{op(0, write("a"), 0, math.MaxInt64, nil), op(1, read, 2, 3, "a"), op(1, read, 4, 5, "")}, false},
	} {
		if got := porcupine.CheckOperations(Model, c.ops); got != c.ok {
			t.Errorf("%s: %v", name, got)
		}
		if got := porcupine.CheckOperations(Model, Observed(c.ops)); got != c.ok {
			t.Errorf("%s, without unread writes: %v", name, got)
		}
	}
}
