package clusterctl

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redwingdb/redwing/internal/clusterctl/transfer"
	"github.com/redwingdb/redwing/internal/slots"
)

// ImportOptions are the source and the options of an import.
type ImportOptions struct {
	From           string // host:port of a server, or of any member of a cluster
	User, Password string // at the source
	TLS            TLSOptions
	DB             int // database to copy; negative: the only one that has keys
	// Merge allows a cluster that has keys: those that also exist at the source are replaced. Flush
	// empties the cluster first.
	Merge, Flush bool
	// NoPause: the writers of the source are stopped by the operator. Otherwise they are paused
	// during the cut-over, for Pause at a time.
	NoPause bool
	Pause   time.Duration
	Samples int    // number of keys per source whose content is compared; 0: none
	TempDir string // for writes that do not fit into memory; "": the system's folder
	// Confirm asks the operator before the cut-over. It may be nil.
	Confirm func(ctx context.Context, question string) error
}

// markerKey exists in the cluster during an import. The keys next to it are incomplete data.
const markerKey = "redwing-import"

// DefaultPause and DefaultSamples are the defaults of ImportOptions.
const (
	DefaultPause   = 30 * time.Second
	DefaultSamples = 200
)

// Validate names every bad field.
func (o *ImportOptions) Validate() error {
	var errs []error
	bad := func(format string, args ...any) {
		errs = append(errs, fmt.Errorf("%w: %w", ErrUsage, fmt.Errorf(format, args...)))
	}
	if _, _, err := splitAddr(o.From); err != nil {
		bad("--from: %w", err)
	}
	if o.Merge && o.Flush {
		bad("--merge and --flush exclude each other")
	}
	if o.Pause < time.Second {
		bad("--pause %v: at least 1s", o.Pause)
	}
	if o.Samples < 0 {
		bad("--samples %d is negative", o.Samples)
	}
	return errors.Join(errs...)
}

// Import is the plan of an import, and its result.
type Import struct {
	Plan
	Result *ImportResult `json:"result,omitempty"`

	o        ImportOptions
	tls      *tls.Config // for the sources; nil: no TLS
	seed     string
	sources  *sources
	existing int64 // keys that the cluster had before and keeps
}

// marker returns the value of markerKey.
func (p *Import) marker() string {
	return fmt.Sprintf("from %s database %d", p.o.From, p.sources.db)
}

// ImportResult sums up an import.
type ImportResult struct {
	Keys      int64           `json:"keys"`            // copied from the RDBs
	Recopied  int64           `json:"keys_recopied"`   // read again, because the stream alone did not give their value
	Writes    int64           `json:"writes"`          // requests of the streams
	Expired   int64           `json:"keys_expired"`    // at the source, during the comparison
	Resumed   int64           `json:"links_resumed"`   // broken connections after which the stream continued
	Restarted int64           `json:"links_restarted"` // broken connections after which all data of a source was copied again
	PausedMS  int64           `json:"paused_ms"`       // from the pause of the writers to the end
	Sources   []ImportSource  `json:"sources"`
	Compared  int             `json:"keys_compared"`
	Repaired  int             `json:"keys_repaired"` // they differed at first
	Total     int64           `json:"cluster_keys"`  // of the cluster after the import
	Notes     orEmpty[string] `json:"notes"`
}

// ImportSource is one server that was copied.
type ImportSource struct {
	Addr   string `json:"addr"`
	Keys   int64  `json:"keys"` // at the end
	Offset int64  `json:"offset"`
}

// Print writes the plan as text, or the plan and its result as JSON.
func (p *Import) Print(w io.Writer, asJSON bool) error {
	if asJSON {
		return PrintJSON(w, p)
	}
	return p.Plan.Print(w, false)
}

// PlanImport makes the plan that copies a running server or cluster into the cluster of seed,
// follows its writes, and cuts over.
func PlanImport(ctx context.Context, c *Conns, seed string, o ImportOptions) (*Import, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	p := &Import{Plan: Plan{Title: "import " + o.From + " into the cluster of " + seed}, o: o, seed: seed}
	var err error
	if p.tls, err = o.TLS.Config(); err != nil {
		return nil, err
	}
	if p.sources, err = findSources(ctx, p.from(o.From, c)); err != nil {
		return nil, err
	}
	if err := p.sources.pick(o.DB); err != nil {
		return nil, err
	}
	if err := p.sources.readable(ctx, func(addr string) transfer.Endpoint { return p.from(addr, c) }); err != nil {
		return nil, err
	}
	p.Notes = append(p.Notes, p.sources.notes...)
	if p.sources.keys() == 0 {
		p.Notes = append(p.Notes, "the source has no keys: is it the right one?")
	}
	for i := range p.sources.list {
		s := &p.sources.list[i]
		if !o.NoPause && !s.atLeast(6, 2) {
			return nil, fmt.Errorf("%w: %s (redis %d.%d) cannot pause writes only: stop the writers and use --no-pause", ErrUsage, s.Addr, s.Version[0], s.Version[1])
		}
	}
	if err := p.planTarget(ctx, c); err != nil {
		return nil, err
	}
	for i := range p.sources.list {
		s := &p.sources.list[i]
		p.Steps = append(p.Steps, Step{Action: Copy, Node: s.Addr, Target: seed, Slots: s.Slots.String(), Count: s.Slots.Len(), Keys: s.Databases[p.sources.db].Keys, Bytes: s.Memory})
	}
	p.Steps = append(p.Steps, Step{Action: CutOver, Node: o.From, Target: seed})
	if o.NoPause {
		p.Notes = append(p.Notes, "writes at the source are not paused: stop the writers before the cut-over")
	} else {
		p.Notes = append(p.Notes, fmt.Sprintf("writes at the source are paused during the cut-over and for %v after it: point your clients at the cluster then", o.Pause))
	}
	return p, nil
}

// planTarget checks the cluster and adds the steps that prepare it.
func (p *Import) planTarget(ctx context.Context, c *Conns) error {
	st, err := c.State(ctx, p.seed)
	if err != nil {
		return err
	}
	if covered := st.Covered(); covered.Len() != slots.Count {
		return fmt.Errorf("%d of %d slots of the cluster have no owner", slots.Count-covered.Len(), slots.Count)
	}
	for i := range p.sources.list {
		if _, err := st.Find(p.sources.list[i].Addr); err == nil {
			return fmt.Errorf("%w: %s belongs to the target cluster", ErrUsage, p.sources.list[i].Addr)
		}
	}
	if err := p.planKeys(ctx, c, st); err != nil {
		return err
	}
	for _, n := range st.Primaries() {
		own, err := c.State(ctx, n.Addr) // only a node itself shows its half-open slots
		if err != nil {
			return err
		}
		if err := own.Node(own.Self).checkOpenSlots(); err != nil {
			return err
		}
	}
	return nil
}

// planKeys decides what happens to existing keys of the cluster.
func (p *Import) planKeys(ctx context.Context, c *Conns, st *State) error {
	keysOf, err := c.keysByNode(ctx, st)
	if err != nil {
		return err
	}
	var keys int64
	for _, n := range keysOf {
		keys += n
	}
	marker, err := c.marker(ctx, st)
	if err != nil {
		return err
	}
	left, err := c.restoreState(ctx, st)
	if err != nil {
		return err
	}
	switch {
	case keys == 0:
		return nil
	case p.o.Merge && (marker == "" || marker == p.marker()):
		p.existing = keys
		p.Notes = append(p.Notes, fmt.Sprintf("the cluster has %s: those that also exist at the source are replaced, the others stay", Count(keys, "key")))
		return nil
	case marker == p.marker():
		p.Notes = append(p.Notes, fmt.Sprintf("an earlier import from this source was not finished: its %d keys are deleted, and the import starts over", keys))
	case p.o.Flush:
	case marker != "":
		return fmt.Errorf("the cluster has the keys of an unfinished import (%s): finish it, or delete all keys with --flush", marker)
	case left != nil:
		return errors.New("a restore into the cluster was interrupted: run it again, or delete all keys with --flush")
	default:
		return fmt.Errorf("the cluster has %s: --flush deletes them first, --merge replaces those that also exist at the source", Count(keys, "key"))
	}
	// The primary with the marker is last, so that an interrupted flush is still recognized.
	var last []Step
	for _, n := range st.Primaries() {
		step := Step{Action: Flush, Node: n.Addr, NodeID: n.ID, Keys: keysOf[n.ID]}
		switch {
		case n.Slots.Has(slots.Of([]byte(markerKey))):
			last = append(last, step)
		case !n.Slots.Empty():
			p.Steps = append(p.Steps, step)
		}
	}
	p.Steps = append(p.Steps, last...)
	return nil
}

// marker returns the value of markerKey, which an unfinished import has left; "" if there is none.
func (c *Conns) marker(ctx context.Context, st *State) (string, error) {
	slot := slots.Of([]byte(markerKey))
	for _, n := range st.Primaries() {
		if n.Slots.Has(slot) {
			text, err := c.Text(ctx, n.Addr, "GET", markerKey)
			if errors.Is(err, redis.Nil) {
				return "", nil
			}
			return text, err
		}
	}
	return "", nil
}

// countKeys returns the number of keys on all primaries.
func (c *Conns) countKeys(ctx context.Context, st *State) (sum int64, err error) {
	keysOf, err := c.keysByNode(ctx, st)
	for _, n := range keysOf {
		sum += n
	}
	return sum, err
}

// keysByNode returns the number of keys of each primary, by its id.
func (c *Conns) keysByNode(ctx context.Context, st *State) (map[string]int64, error) {
	out := map[string]int64{}
	for _, n := range st.Primaries() {
		keys, err := c.keysOf(ctx, n.Addr)
		if err != nil {
			return nil, err
		}
		out[n.ID] = keys
	}
	return out, nil
}

// from returns how to connect to a source.
func (p *Import) from(addr string, c *Conns) transfer.Endpoint {
	return transfer.Endpoint{Addr: dialAddr(addr), User: p.o.User, Password: p.o.Password, TLS: tlsTo(p.tls, nil), Timeout: c.o.Timeout}
}

// Preflight reads a snapshot of every source to its end, and returns an error if the import could not
// copy one of them. It changes nothing. Only the whole snapshot tells: the version in INFO does not say
// whether the user may replicate, or whether some key has a type that cannot be copied.
func (p *Import) Preflight(ctx context.Context, c *Conns, pr Progress) error {
	var keys atomic.Int64
	all := p.sources.keys()
	stop := showProgress(pr, func() (float64, string) {
		n := keys.Load()
		return min(1, share64(n, all)), fmt.Sprintf("%d of about %d keys of the source checked", n, all)
	})
	errs := make([]error, len(p.sources.list))
	each(len(errs), func(i int) {
		from := p.from(p.sources.list[i].Addr, c)
		if err := transfer.Probe(ctx, from, p.sources.db, &keys); err != nil {
			errs[i] = fmt.Errorf("%s cannot be imported: %w", from.Addr, sourceError(from, err))
		}
	})
	stop()
	pr.Done()
	if err := cmp.Or(errs...); err != nil {
		return fmt.Errorf("%w (the cluster is unchanged)", interrupted(ctx, err))
	}
	return nil
}

// Apply runs the import. If it is interrupted, the source is unchanged; its writers may have been
// paused for a while. If the cluster has keys, none is deleted or replaced before Preflight has passed.
func (p *Import) Apply(ctx context.Context, c *Conns, pr Progress) error {
	if p.existing > 0 || slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Action == Flush }) {
		if err := p.Preflight(ctx, c, pr); err != nil {
			return err
		}
	}
	r := &importRun{p: p, c: c, pr: pr}
	err := r.run(ctx)
	pr.Done()
	if err != nil {
		return fmt.Errorf("%w (some keys may have been copied: run the same command again to start over)", interrupted(ctx, err))
	}
	return nil
}
