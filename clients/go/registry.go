package tidelock

import (
	"context"
	"errors"
	"time"
)

// MemberState indicates whether a member should receive work.
type MemberState string

// The states of a [Member].
const (
	StateUp       MemberState = "up"
	StateDraining MemberState = "draining"
	StateDown     MemberState = "down"
)

// Registry lists the live instances of a service.
type Registry struct {
	client *Client
	path   string
}

// Member describes one instance in a [Registry].
type Member struct {
	ID      string
	Data    string // what the member has published, such as its address
	State   MemberState
	Session int64
	Token   int64
	Since   time.Time
}

// Membership is this client's entry in a [Registry]. Releasing it leaves the registry.
type Membership struct {
	*Grant
	ID        string
	registry  *Registry
	published publication // used only by a Registration
}

var memberKind = grantKind{release: ending{function: "registry.leave", outcome: "left"}, shared: true}

// Registry returns the registry at path. It sends no request.
func (c *Client) Registry(path string) *Registry { return &Registry{c, c.FullPath(path)} }

// Join registers a member for the lifetime of the session. It fails with [ErrTaken] if another
// session uses the ID. It accepts [TakeOver], [InState], [HealthTimeout] and guards.
// [Registry.Register] also joins again after a loss.
func (r *Registry) Join(ctx context.Context, id, data string, with ...Option) (*Membership, error) {
	return r.join(ctx, memberKind, id, data, with)
}

func (r *Registry) join(ctx context.Context, kind grantKind, id, data string, with []Option) (*Membership, error) {
	g, err := r.client.waitFor(ctx, kind, "registry.join", Map{"path": r.path, "id": id, "data": data}, with)
	if errors.Is(err, ErrTaken) && r.removeOwnMember(ctx, id) {
		g, err = r.client.waitFor(ctx, kind, "registry.join", Map{"path": r.path, "id": id, "data": data}, with)
	}
	if err != nil {
		return nil, err
	}
	return &Membership{Grant: g, ID: id, registry: r}, nil
}

// SetState changes the member's state. It fails with [ErrGuardFailed] if the membership has ended.
func (m *Membership) SetState(ctx context.Context, state MemberState) error {
	return m.update(ctx, Map{"state": state})
}

// SetData changes the member's data. It fails with [ErrGuardFailed] if the membership has ended.
func (m *Membership) SetData(ctx context.Context, data string) error {
	return m.update(ctx, Map{"data": data})
}

// Heartbeat reports that the member is healthy; see [HealthTimeout]. It fails with [ErrGuardFailed]
// if the membership has ended.
func (m *Membership) Heartbeat(ctx context.Context) error {
	_, err := m.registry.client.call(ctx, "registry.heartbeat", Map{"path": m.node, "token": m.Token}, []Option{m.Guard(), Unguarded()})
	return err
}

func (m *Membership) update(ctx context.Context, args Map) error {
	args["path"], args["id"] = m.registry.path, m.ID
	_, err := m.registry.client.call(ctx, "registry.update", args, []Option{m.Guard(), Unguarded()})
	return err
}

// Members returns all members at one moment, ordered by ID.
func (r *Registry) Members(ctx context.Context) ([]Member, error) {
	entries, err := r.client.queryAll(ctx, "registry.list", r.path, "members")
	if err != nil {
		return nil, err
	}
	members := []Member{}
	for _, entry := range entries {
		members = append(members, memberOf(asMap(entry)))
	}
	return members, nil
}

func memberOf(m Map) Member {
	return Member{
		ID: asString(m["id"]), Data: asString(m["data"]), State: MemberState(asString(m["state"])),
		Session: asInt(m["session"]), Token: asInt(m["token"]), Since: asTime(m["since"]),
	}
}
