package tidelock

import (
	"context"
	"errors"
)

const memberDataMax = 4096

// Registration keeps a member in a [Registry] until it or its client is closed.
type Registration struct {
	registry *Registry
	id       string
	options  []Option
	loop     *loop
	stop     context.CancelFunc
	stopped  chan struct{}

	// The client's mutex protects these fields.
	published publication
	member    *Membership // nil until the member has the published values
	rejection error       // of the last join, if only an operator or a code change can cure it
}

type publication struct {
	data  string
	state MemberState
}

func (p publication) check() error {
	if len(p.data) > memberDataMax {
		return newError("bad_params", "a member's data must have at most %d bytes, not %d", memberDataMax, len(p.data))
	}
	if p.state != StateUp && p.state != StateDraining && p.state != StateDown {
		return newError("bad_params", "%q is not a member's state: use StateUp, StateDraining or StateDown", p.state)
	}
	return nil
}

// Register joins in the background, and joins again with the latest data and state whenever the
// membership is lost. It opens a new session if necessary, and retries every failure. It accepts
// [InState], [HealthTimeout], and [TakeOver], which applies only to the first membership.
func (r *Registry) Register(id, data string, with ...Option) (*Registration, error) {
	if err := checkPath(r.path); err != nil {
		return nil, err
	}
	first := publication{data, StateUp}
	if state, given := asMap(applyOptions(with)[argumentsKey])["state"].(MemberState); given {
		first.state = state
	}
	if err := first.check(); err != nil {
		return nil, err
	}
	if _, err := newCall("registry.join", Map{"path": r.path, "id": id}, applyOptions(with)); err != nil {
		return nil, err
	}
	if r.client.NoSession {
		return nil, errNoSession()
	}
	ctx, stop := context.WithCancel(context.Background())
	g := &Registration{
		registry: r, id: id, options: append([]Option(nil), with...), published: first,
		loop: r.client.startLoop("registration", r.path), stop: stop, stopped: make(chan struct{}),
	}
	go g.run(ctx)
	return g, nil
}

func (g *Registration) run(ctx context.Context) {
	defer close(g.stopped)
	defer g.loop.end()
	for {
		member, err := g.join(ctx)
		if err == nil {
			err = member.Do(ctx, func(ctx context.Context, _ *Grant) error { return g.keep(ctx, member) })
		}
		g.noteFailure(err)
		if g.loop.backOff(ctx, "registry.join", err) != nil {
			return
		}
	}
}

func (g *Registration) join(ctx context.Context) (*Membership, error) {
	c := g.registry.client
	if _, err := c.openSession(ctx); err != nil {
		return nil, err
	}
	c.mu.Lock()
	latest := g.published
	c.mu.Unlock()
	kind := memberKind
	kind.managed = true
	member, err := g.registry.join(ctx, kind, g.id, latest.data, append(g.options, InState(latest.state), Unguarded()))
	if err == nil {
		g.options = []Option{withoutTakeOver(g.options)}
		member.published = latest
	}
	return member, err
}

func withoutTakeOver(with []Option) Option {
	arguments := asMap(applyOptions(with)[argumentsKey])
	delete(arguments, "take_over")
	return func(options Map) {
		for name, value := range arguments {
			argument(name, value)(options)
		}
	}
}

// keep publishes what has changed during the join, and then waits for the end of the membership.
func (g *Registration) keep(ctx context.Context, member *Membership) error {
	for latest, current := g.adopt(member); !current; latest, current = g.adopt(member) {
		if err := member.update(ctx, Map{"data": latest.data, "state": latest.state}); err != nil {
			return err
		}
		member.published = latest
	}
	<-ctx.Done()
	return ctx.Err()
}

func (g *Registration) adopt(member *Membership) (latest publication, current bool) {
	c := g.registry.client
	c.mu.Lock()
	defer c.mu.Unlock()
	if member.published != g.published {
		return g.published, false
	}
	g.member, g.rejection = member, nil
	g.loop.change(loopActive)
	c.changed.notify()
	return g.published, true
}

func (g *Registration) noteFailure(err error) {
	c := g.registry.client
	c.mu.Lock()
	defer c.mu.Unlock()
	if g.member, g.rejection = nil, nil; !isTransient(err) && !errors.Is(err, ErrTaken) {
		g.rejection = err
	}
	c.changed.notify()
}

// Await waits until the member is registered. It also returns if the cluster rejects the join for a
// reason such as [ErrNotPermitted], although the registration keeps trying.
func (g *Registration) Await(ctx context.Context) error {
	c := g.registry.client
	c.mu.Lock()
	defer c.mu.Unlock()
	for g.member == nil || !g.member.held() {
		if g.rejection != nil {
			return g.rejection
		}
		if err := c.changed.wait(ctx, &c.mu); err != nil {
			return err
		}
	}
	return nil
}

// Registered reports whether the member is in the registry.
func (g *Registration) Registered() bool {
	g.registry.client.mu.Lock()
	defer g.registry.client.mu.Unlock()
	return g.member != nil && g.member.held()
}

// SetData changes the member's data. While the member is not registered, the next join publishes it.
func (g *Registration) SetData(ctx context.Context, data string) error {
	return g.use(func(p *publication) { p.data = data }, func(m *Membership) error { return m.SetData(ctx, data) })
}

// SetState changes the member's state. While the member is not registered, the next join publishes it.
func (g *Registration) SetState(ctx context.Context, state MemberState) error {
	return g.use(func(p *publication) { p.state = state }, func(m *Membership) error { return m.SetState(ctx, state) })
}

// Heartbeat reports that the member is healthy; see [HealthTimeout]. It does nothing while the member
// is not registered.
func (g *Registration) Heartbeat(ctx context.Context) error {
	return g.use(func(*publication) {}, func(m *Membership) error { return m.Heartbeat(ctx) })
}

func (g *Registration) use(change func(*publication), send func(*Membership) error) error {
	member, err := g.store(change)
	if member == nil {
		return err
	}
	if err = send(member); Name(err) == "guard_failed" || Name(err) == "session_expired" {
		return nil // the loop joins again
	}
	return err
}

func (g *Registration) store(change func(*publication)) (*Membership, error) {
	c := g.registry.client
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, running := c.loops[g.loop]; !running || c.closed != nil {
		return nil, newError("closed", "the registration of %s in %s was closed", g.id, g.registry.path)
	}
	next := g.published
	change(&next)
	if err := next.check(); err != nil {
		return nil, err
	}
	g.published = next
	if g.member == nil || !g.member.held() {
		return nil, nil
	}
	return g.member, nil
}

// Close leaves the registry. It waits for a server for at most 3 seconds, and the client then
// continues in the background.
func (g *Registration) Close() {
	g.stop()
	<-g.stopped
}
