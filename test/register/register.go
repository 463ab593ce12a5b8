// Package register is the model against which porcupine checks that the histories of SET and GET
// are linearizable. Only tests import it.
package register

import (
	"fmt"
	"slices"

	"github.com/anishathalye/porcupine"
)

// Op is one operation of a client on a key, which is a separate register.
type Op struct {
	Write bool   // SET, or with Read SET GET
	Read  bool   // GET, or with Write SET GET
	Value string // written
}

// Model says that each key has the value written last. The input of an operation is an Op. Its
// output is the string that was read, empty if there was no key, or nil if the outcome is unknown.
var Model = porcupine.Model{
	Init: func() any { return "" },
	Step: func(state, input, output any) (bool, any) {
		op := input.(Op)
		ok := true
		if got, known := output.(string); op.Read && known {
			ok = got == state.(string)
		}
		if op.Write {
			return ok, op.Value
		}
		return ok, state
	},
	DescribeOperation: func(input, output any) string { return fmt.Sprintf("%+v -> %v", input, output) },
}

// Observed removes writes with unknown outcome whose value no client has read. They may never
// have run, and the rest is linearizable with or without them.
func Observed(ops []porcupine.Operation) []porcupine.Operation {
	seen := map[any]bool{}
	for _, o := range ops {
		if o.Input.(Op).Read {
			seen[o.Output] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(ops), func(o porcupine.Operation) bool {
		return o.Output == nil && !seen[o.Input.(Op).Value]
	})
}
