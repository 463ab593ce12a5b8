package clusterctl

import (
	"context"
	"fmt"
	"strings"

	"github.com/redwingdb/redwing/internal/clusterctl/transfer"
)

// emptyDump is the length of the reply of FUNCTION DUMP without libraries.
const emptyDump = 10

// loadFunctions loads a payload of FUNCTION DUMP into the node at addr. Its other libraries stay.
func (c *Conns) loadFunctions(ctx context.Context, addr, dump string) error {
	if len(dump) <= emptyDump {
		return nil
	}
	_, err := c.Do(ctx, addr, "FUNCTION", "RESTORE", dump, "REPLACE")
	return err
}

// spreadFunctions is loadFunctions for all primaries of the cluster of seed.
func (c *Conns) spreadFunctions(ctx context.Context, seed, dump string) error {
	if len(dump) <= emptyDump {
		return nil
	}
	st, err := c.AnyState(ctx, []string{seed})
	if err != nil {
		return err
	}
	for i := range st.Nodes {
		if n := &st.Nodes[i]; n.IsPrimary() && !n.Failed() {
			if err := c.loadFunctions(ctx, n.Addr, dump); err != nil {
				return err
			}
		}
	}
	return nil
}

// withoutFunctions reports whether err is the reply of a server that has no functions: a Redis before
// version 7.
func withoutFunctions(err error) bool {
	return err != nil && strings.Contains(strings.ToLower(err.Error()), "unknown command")
}

// copyFunctions copies the function libraries of the sources to all primaries of the cluster.
func (r *importRun) copyFunctions(ctx context.Context) error {
	for i := range r.p.sources.list {
		conn, err := transfer.Dial(ctx, r.p.from(r.p.sources.list[i].Addr, r.c))
		if err != nil {
			return err
		}
		dump, err := conn.Do("FUNCTION", "DUMP")
		conn.Close()
		if withoutFunctions(err) {
			continue
		}
		if err != nil {
			return err
		}
		if err := r.c.spreadFunctions(ctx, r.p.seed, dump.String()); err != nil {
			return err
		}
	}
	return nil
}

// functionsNote says that keys have arrived and function libraries have not.
func functionsNote(err error) string {
	return fmt.Sprintf("the function libraries were not copied: %v", err)
}
