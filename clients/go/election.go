package tidelock

import (
	"context"
	"errors"
	"time"
)

// Election elects one leader at a time, in the order in which the candidates arrive. A leader's
// term is a [Grant], and releasing it resigns.
type Election struct {
	client   *Client
	path     string
	function string // of the user's own election, or empty
	args     Map
}

// Leader describes the current leader of an election.
type Leader struct {
	Value   string // what the leader has published, such as its address
	Session int64
	Token   int64
	Since   time.Time
}

var termKind = grantKind{release: ending{function: "election.resign", outcome: "resigned", onlyDeletes: true}, patient: true}

// Election returns the election at path. It sends no request.
func (c *Client) Election(path string) *Election {
	return &Election{client: c, path: c.FullPath(path)}
}

// Using returns an election whose candidates call your own function, such as "zoned.campaign". It
// gets args, the path, and the value unless that is empty.
func (e *Election) Using(function string, args Map) *Election {
	return &Election{e.client, e.path, function, args}
}

func (e *Election) campaign(value string) (grantKind, string, Map) {
	if e.function == "" {
		return termKind, "election.campaign", Map{"path": e.path, "value": value}
	}
	args := Map{}
	for name, argument := range e.args {
		args[name] = argument
	}
	if args["path"] = e.path; value != "" {
		args["value"] = value
	}
	return grantKind{patient: true}, e.function, args
}

// Lead waits to be elected once. It is short for c.Election(path).Campaign(ctx, value).
func (c *Client) Lead(ctx context.Context, path, value string) (*Grant, error) {
	return c.Election(path).Campaign(ctx, value)
}

// WhileLeading runs task whenever this client leads the election at path. When a term is lost or
// the leader is asked to stop, it cancels the task's context, waits for the task to return and campaigns
// again. It opens a new session if necessary, and it continues through outages of any length.
//
// If task fails or panics during its term, WhileLeading reports that, resigns, pauses and campaigns
// again. If task returns nil, WhileLeading resigns and returns nil. It also returns when ctx is done,
// when the client is closed, or when the cluster rejects the campaign.
func (c *Client) WhileLeading(ctx context.Context, path, value string, task func(ctx context.Context, term *Grant) error) error {
	return c.Election(path).WhileLeading(ctx, value, task)
}

// WhileLeading is [Client.WhileLeading] for this election.
func (e *Election) WhileLeading(ctx context.Context, value string, task func(ctx context.Context, term *Grant) error) error {
	c := e.client
	l := c.startLoop("leader", e.path)
	defer l.end()
	for {
		var term *Grant
		_, err := c.openSession(ctx)
		if l.enter(loopWaiting); err == nil {
			term, err = e.Campaign(ctx, value, Unguarded())
		}
		switch {
		case err == nil:
			l.enter(loopActive)
			err = term.do(ctx, func(ctx context.Context, term *Grant) error {
				return recovering(func() error { return task(ctx, term) })
			}, true)
			if l.enter(loopWaiting); term.Err() != nil {
				continue
			}
			c.mu.Lock()
			wasAsked := term.handedOver
			c.mu.Unlock()
			if wasAsked && ctx.Err() == nil && (err == nil || errors.Is(err, context.Canceled)) {
				continue
			}
			// After the loss of an enclosing grant, every task would fail.
			if err == nil || ctx.Err() != nil || c.checkEnclosing(ctx, nil) != nil {
				return err
			}
			l.printFailure("election.run", err)
			if err = l.backOff(ctx, "election.run", err); err != nil {
				return err
			}
		case !isTransient(err):
			return err
		default:
			if err = l.backOff(ctx, "election.campaign", err); err != nil {
				return err
			}
		}
	}
}

// Campaign waits to be elected, and publishes value to the observers.
func (e *Election) Campaign(ctx context.Context, value string, with ...Option) (*Grant, error) {
	kind, function, args := e.campaign(value)
	return e.client.waitFor(ctx, kind, function, args, with)
}

// TryCampaign becomes the leader if that is possible without waiting.
func (e *Election) TryCampaign(ctx context.Context, value string, with ...Option) (term *Grant, ok bool, err error) {
	kind, function, args := e.campaign(value)
	return e.client.try(ctx, kind, function, args, with)
}

// Proclaim changes the published value. It fails with [ErrNotLeader] if the term has ended.
func (e *Election) Proclaim(ctx context.Context, term *Grant, value string) error {
	args := Map{"path": e.path, "token": term.Token, "value": value}
	_, err := e.client.call(ctx, "election.proclaim", args, unguarded)
	return err
}

// Leader returns the current leader, or nil if there is none.
func (e *Election) Leader(ctx context.Context) (*Leader, error) {
	return e.leader(ctx, querier{client: e.client})
}

func (e *Election) leader(ctx context.Context, q querier) (*Leader, error) {
	value, err := q.query(ctx, "election.observe", Map{"path": e.path})
	if value["token"] == nil {
		return nil, err
	}
	return &Leader{
		asString(value["value"]), asInt(value["session"]), asInt(value["token"]), asTime(value["since"]),
	}, nil
}

// Observe calls handle with the current leader, and again whenever the leader or its value changes.
// The argument is nil while there is no leader. A state that lasts only briefly may be skipped.
// Observe needs no session. It returns when ctx is done or an error occurs, including an error from
// handle.
func (e *Election) Observe(ctx context.Context, handle func(*Leader) error) error {
	last := Leader{Token: -1}
	return e.client.follow(ctx, e.path, "/leader", false, func(q querier) error {
		leader, err := e.leader(ctx, q)
		var current Leader
		if leader != nil {
			current = *leader
		}
		if err != nil || current == last {
			return err
		}
		last = current
		return handle(leader)
	})
}
