package tidelock

import "context"

// KeptGrants describes a lease that [Client.RenewLease] has renewed.
type KeptGrants struct {
	// Token is the highest fencing token of the lease's grants.
	Token  int64
	guards []any
}

// Guard makes a write fail with [ErrGuardFailed] once the lease has ended or has lost a grant.
func (k KeptGrants) Guard() Option { return rawGuards(k.guards) }

// Keep leaves all grants of the client in a lease of [Options.Lease], closes the client, and returns the
// lease's secret handle. After an error, the client stays open.
func (c *Client) Keep(ctx context.Context) (string, error) {
	value, err := c.Call(ctx, "_lease.keep", Map{"ttl": milliseconds(c.Lease)})
	if err != nil {
		return "", err
	}
	c.mu.Lock()
	c.stopWork()
	if c.session != nil {
		c.session.end(c.closed) // so that Close does not close it
	}
	c.mu.Unlock()
	c.root.Close()
	return asString(asMap(value)["handle"]), nil
}

// RenewLease restarts the time of a lease. It fails with [ErrGuardFailed] if the lease has ended or has
// lost a grant.
func (c *Client) RenewLease(ctx context.Context, handle string) (KeptGrants, error) {
	value, err := c.Call(ctx, "_lease.renew", Map{"handle": handle}, Unguarded())
	lease := asMap(value)
	return KeptGrants{Token: asInt(lease["token"]), guards: asList(lease["guards"])}, err
}

// ReleaseLease ends a lease, and reports whether it still had all of its grants.
func (c *Client) ReleaseLease(ctx context.Context, handle string) (bool, error) {
	value, err := c.Call(ctx, "_lease.release", Map{"handle": handle}, Unguarded())
	return asMap(value)["released"] == true, err
}
