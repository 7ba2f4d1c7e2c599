// Package tidelockgrpc resolves gRPC targets such as "tidelock:///services/web" to the members of a
// registry that are up. Each member's data must be its address.
//
// During an outage of the cluster, connections keep the last list. A member that has lost its
// session leaves the list until its registration has joined again.
package tidelockgrpc

import (
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc/attributes"
	"google.golang.org/grpc/resolver"

	tidelock "tidelock.invalid/tidelock.git/clients/go"
)

// retryPause follows a rejection that an operator can cure, such as a missing permission.
const retryPause = 5 * time.Second

// NewBuilder returns the resolver of the scheme "tidelock", for grpc.WithResolvers.
func NewBuilder(client *tidelock.Client) resolver.Builder { return builder{client} }

type memberKey struct{}

// Member returns an endpoint's member, with its ID and fencing token, for a custom balancer.
func Member(endpoint resolver.Endpoint) (member tidelock.Member, ok bool) {
	member, ok = endpoint.Attributes.Value(memberKey{}).(tidelock.Member)
	return member, ok
}

type builder struct{ client *tidelock.Client }

func (builder) Scheme() string { return "tidelock" }

func (b builder) Build(target resolver.Target, conn resolver.ClientConn, _ resolver.BuildOptions) (resolver.Resolver, error) {
	if target.URL.Host != "" || target.URL.Path == "" {
		return nil, fmt.Errorf("the target %s must have three slashes before the registry's path, as in tidelock:///services/web", target)
	}
	ctx, stop := context.WithCancel(context.Background())
	go follow(ctx, b.client.Registry(target.URL.Path), conn)
	return follower{stop}, nil
}

func follow(ctx context.Context, registry *tidelock.Registry, conn resolver.ClientConn) {
	for ctx.Err() == nil {
		err := registry.Follow(ctx, func(members []tidelock.Member) error {
			_ = conn.UpdateState(stateOf(members)) // an error only means that the list is empty
			return nil
		})
		if ctx.Err() != nil {
			return
		}
		if conn.ReportError(err); errors.Is(err, tidelock.ErrClosed) {
			return
		}
		select {
		case <-ctx.Done():
		case <-time.After(retryPause):
		}
	}
}

func stateOf(members []tidelock.Member) (state resolver.State) {
	for _, member := range members {
		if member.State == tidelock.StateUp {
			address := resolver.Address{Addr: member.Data}
			state.Addresses = append(state.Addresses, address)
			state.Endpoints = append(state.Endpoints, resolver.Endpoint{
				Addresses: []resolver.Address{address}, Attributes: attributes.New(memberKey{}, member),
			})
		}
	}
	return state
}

type follower struct{ stop context.CancelFunc }

func (follower) ResolveNow(resolver.ResolveNowOptions) {} // changes arrive without polling
func (f follower) Close()                              { f.stop() }
