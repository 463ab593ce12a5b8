package consensus

import (
	"context"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/redwingdb/redwing/internal/topology"
)

// All nodes may have returned at new addresses. Then nobody answers at those of the View.

const (
	// searchAfter is how many sources must have failed before this node looks for members.
	searchAfter = 4
	searchEvery = time.Second
	// maxContacts bounds the members that are asked where the others are.
	maxContacts = 16
)

// findMembers asks wherever a member may be who is there, and where the others are.
func (c *Consensus) findMembers() {
	var wg sync.WaitGroup
	for _, addr := range c.hints(c.View()) {
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(c.ctx, streamSilence)
			defer cancel()
			if info, err := c.askInfo(ctx, addr); err == nil && info.Cluster == c.stateCopy().Cluster {
				c.learn(&info, addr)
			}
		})
	}
	wg.Wait()
}

// findVoters asks a random member for its View, and returns at once. Only voters send a View stream,
// and all that this node knows may have been replaced while it was away.
func (c *Consensus) findVoters() {
	self := c.Self()
	others := slices.DeleteFunc(slices.Clone(c.View().Nodes), func(n topology.Node) bool { return n.ID == self })
	if len(others) == 0 {
		return
	}
	c.spawn(func() {
		ctx, cancel := context.WithTimeout(c.ctx, callTimeout)
		defer cancel()
		c.pullFrom(ctx, others[rand.IntN(len(others))].ID)
	})
}

// hints returns bus addresses at which members may be: the seeds, members that have called this
// node, and for the voters their host names, and ports that have changed by as much as this node's
// own.
func (c *Consensus) hints(v *topology.View) []string {
	out := slices.Clone(c.opt.Seeds)
	self := c.Self()
	for i := range v.Nodes {
		if addr := c.bus.LastAddr(string(v.Nodes[i].ID)); addr != "" && v.Nodes[i].ID != self && len(out) < maxContacts+len(c.opt.Seeds) {
			out = append(out, addr)
		}
	}
	moved := 0
	if was := v.Node(self); was != nil {
		moved = c.opt.Node().Addr.BusPort - was.Addr.BusPort
	}
	for _, id := range v.Voters() {
		n := v.Node(id)
		for _, host := range []string{n.Addr.Host, n.Hostname} {
			for _, port := range []int{n.Addr.BusPort, n.Addr.BusPort + moved} {
				if id != self && host != "" && port > 0 && port <= 65535 && (host != n.Addr.Host || port != n.Addr.BusPort) {
					out = append(out, net.JoinHostPort(host, strconv.Itoa(port)))
				}
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// learn remembers where the node is that has sent info, and where that has seen the others.
func (c *Consensus) learn(info *infoReply, addr string) {
	if info.Node != c.Self() {
		c.bus.Learn(string(info.Node), addr)
	}
	for node, at := range info.Seen {
		if _, heard := c.bus.Heard(string(node)); heard == 0 && node != c.Self() {
			c.bus.Learn(string(node), at)
		}
	}
}
