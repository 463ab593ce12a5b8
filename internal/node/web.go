package node

import (
	"context"
	"crypto/tls"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/redwingdb/redwing/internal/acl"
	"github.com/redwingdb/redwing/internal/web"
)

// webCloseTimeout is how long requests over HTTP may take to finish when the node ends.
const webCloseTimeout = time.Second

// buildWeb takes http-port and builds what answers there. It is served from Run on.
func (n *Node) buildWeb() (err error) {
	n.web = web.New(web.Options{
		Users: n.users, MayRun: n.mayRun, Protected: n.cfg.ProtectedMode.Get, Logger: n.log.Named("http"),
		NeedsCertificate: func() bool { return n.onlyTLS() && n.cfg.TLS.AuthClients.Get() == "yes" },
	})
	n.handleWeb()
	n.handleMonitoring()
	n.cfg.OnChange("http-port", func() error {
		if n.web.Port() == int(n.cfg.HTTPPort.Get()) {
			return nil
		}
		list, err := n.listenWeb()
		if err == nil {
			n.serveWeb(list)
		}
		return err
	})
	n.webListeners, err = n.listenWeb()
	return err
}

// onlyTLS reports whether clients have no other port than tls-port.
func (n *Node) onlyTLS() bool { return n.cfg.Port.Get() == 0 && n.cfg.TLS.Port.Get() != 0 }

// handleWeb hangs the handlers in.
func (n *Node) handleWeb() {
	o := web.PageOptions{Users: n.users, MayRun: n.mayRun, Cluster: n.cluster != nil, Seed: n.ownAddr, Logger: n.log.Named("page")}
	if n.onlyTLS() {
		o.TLS = n.certs.Dial
	}
	n.page = web.NewPage(o)
	n.page.Register(n.web)
}

// ownAddr returns the address at which this node itself reaches its port for clients. It is a loopback address
// where bind has one, because protected-mode lets that in.
func (n *Node) ownAddr() (addr string) {
	for _, ln := range slices.Concat(n.listeners, n.secure) {
		tcp, ok := ln.Addr().(*net.TCPAddr)
		if !ok {
			continue // a unix socket
		}
		ip := tcp.IP
		if ip.IsUnspecified() && ip.To4() == nil {
			ip = net.IPv6loopback
		} else if ip.IsUnspecified() {
			ip = net.IPv4(127, 0, 0, 1)
		}
		if addr == "" || ip.IsLoopback() {
			addr = net.JoinHostPort(ip.String(), strconv.Itoa(tcp.Port))
		}
		if ip.IsLoopback() {
			break
		}
	}
	return addr
}

func (n *Node) listenWeb() ([]net.Listener, error) {
	port := int(n.cfg.HTTPPort.Get())
	if port == 0 || len(n.cfg.Bind.Get()) == 0 {
		return nil, nil
	}
	return listenAll(n.cfg.Bind.Get(), port)
}

// serveWeb answers on list, and no longer where it did before.
func (n *Node) serveWeb(list []net.Listener) {
	var secure func() *tls.Config
	if n.cfg.TLS.Port.Get() != 0 {
		secure = n.certs.Clients
	}
	n.web.Listen(list, secure)
}

func (n *Node) closeWeb() {
	ctx, cancel := context.WithTimeout(context.Background(), webCloseTimeout)
	defer cancel()
	n.page.Close()
	n.web.Close(ctx)
}

// mayRun reports whether a user may run a command without keys, such as CLUSTER FAILOVER.
func (n *Node) mayRun(user *acl.User, words ...string) bool {
	request := make([][]byte, len(words))
	for i, word := range words {
		request[i] = []byte(word)
	}
	spec := n.table.Lookup(request[0])
	if spec != nil && len(words) > 1 && len(spec.SubSpecs()) > 0 {
		spec = spec.Sub(request[1])
	}
	if spec == nil {
		return false
	}
	why, _ := spec.MayRun(user, request)
	return why == acl.Allowed
}
