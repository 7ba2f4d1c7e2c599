package tidelock

import (
	"context"
	"errors"
	"math"
	"strings"
	"sync"
	"time"
)

// clients/WRITING.md has the rules for moving to a nearer server.
const (
	pingCount     = 5                    // the shortest of so many round trips counts
	gainMin       = 2 * time.Millisecond // no server is much nearer than one that responds in this time
	checkRetry    = time.Second          // between checks, with a random factor of 1 to 2
	checkPeriod   = 2 * time.Minute
	surveyTimeout = 10 * time.Second
	probedMax     = 7 // in addition to the current server
	unmeasured    = time.Duration(math.MaxInt64)
)

var errMoving = errors.New("the client is moving to a nearer server")

func isMuchNearer(roundTrip, other time.Duration) bool {
	return roundTrip <= other/2 && roundTrip <= other-gainMin
}

// nearestSearch looks for a much nearer server for as long as one link lasts.
type nearestSearch struct {
	client    *Client
	link      *link
	others    []string
	roundTrip time.Duration // the shortest on the link
}

// sample is the measurement of one server, on a connection that carries nothing else.
type sample struct {
	address   string
	hello     Map
	roundTrip time.Duration
}

func (s *sample) canReplace(current *sample) bool {
	return s.hello["ready"] == true && s.roundTrip != unmeasured &&
		asString(s.hello["cluster"]) == asString(current.hello["cluster"]) &&
		asInt(s.hello["founding"]) == asInt(current.hello["founding"]) &&
		asInt(s.hello["recoveries"]) == asInt(current.hello["recoveries"])
}

func (c *Client) startNearestSearch(ctx context.Context, l *link) {
	n, address := &nearestSearch{client: c, link: l, roundTrip: unmeasured}, l.address
	listed := map[string]bool{}
	for _, other := range c.dialer.servers.configured {
		if !listed[other] && other != address && !strings.HasPrefix(other, unixPrefix+"/") {
			n.others = append(n.others, other)
		}
		listed[other] = true
	}
	if !c.IgnoreDistance && l.mayHaveNearer && len(listed) > 1 && len(n.others) > 0 &&
		!strings.HasPrefix(address, unixPrefix+"/") {
		go n.run(ctx)
	}
}

func (n *nearestSearch) run(ctx context.Context) {
	for settled := false; sleep(ctx, n.nextWait(settled)) && n.isDistant(); {
		samples := n.survey(ctx)
		nearer, complete := n.choose(&samples[0], samples[1:])
		if len(nearer) > 0 && n.move(nearer[jitter(int64(len(nearer)))]) {
			return
		}
		settled = complete && len(nearer) == 0
	}
}

func (n *nearestSearch) nextWait(settled bool) time.Duration {
	c := n.client
	c.mu.Lock()
	defer c.mu.Unlock()
	wait := c.checkWait
	switch {
	case settled:
		wait, c.checkWait = checkPeriod, checkRetry
	case wait == 0:
		c.checkWait = checkRetry
	case 2*wait > checkPeriod:
		c.checkWait = checkPeriod
	default:
		c.checkWait = 2 * wait
	}
	return wait + time.Duration(jitter(int64(wait)+1))
}

// isDistant pings the link's server. It is also false if the link has failed.
func (n *nearestSearch) isDistant() bool {
	c := n.client
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := 0; i < pingCount && n.link.err == nil; i++ {
		r, sent := newUpkeep("ping"), time.Now()
		n.link.send(r)
		c.mu.Unlock()
		<-r.done
		elapsed := time.Since(sent)
		c.mu.Lock()
		if r.err == nil && elapsed < n.roundTrip {
			n.roundTrip = elapsed
		}
		if n.roundTrip < gainMin {
			c.checkWait = checkRetry
			return false
		}
	}
	return n.link.err == nil
}

// survey returns the current server's sample first. It ends when that sample is complete, because
// the servers that need longer are not nearer.
func (n *nearestSearch) survey(ctx context.Context) []sample {
	samples := []sample{{address: n.link.address, roundTrip: unmeasured}}
	first := int(jitter(int64(len(n.others))))
	for i := 0; i < len(n.others) && i < probedMax; i++ {
		samples = append(samples, sample{address: n.others[(first+i)%len(n.others)], roundTrip: unmeasured})
	}
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	var probes sync.WaitGroup
	for i := 1; i < len(samples); i++ {
		probes.Add(1)
		go func(s *sample) {
			defer probes.Done()
			n.probe(ctx, s)
		}(&samples[i])
	}
	n.probe(ctx, &samples[0])
	cancel()
	probes.Wait()
	return samples
}

// probe sends no key, so that it does not count as a connection of the user.
func (n *nearestSearch) probe(ctx context.Context, s *sample) {
	conn, socket, _, err := n.link.dialer.open(ctx, s.address, time.Time{})
	if err != nil {
		return
	}
	defer socket.Close()
	defer closeOnCancel(ctx, socket)()
	h := handshake{link: newLink(n.client, conn, socket)}
	s.hello, err = h.call("hello", protocolVersion)
	for i := 0; i < pingCount && err == nil; i++ {
		sent := time.Now()
		_, err = h.call("ping", []any{}...)
		if elapsed := time.Since(sent); err == nil && elapsed < s.roundTrip {
			s.roundTrip = elapsed
		}
	}
}

// choose returns the nearest of the much nearer servers, and whether all servers were usable.
func (n *nearestSearch) choose(current *sample, others []sample) (nearer []string, complete bool) {
	here, best := n.roundTrip, unmeasured
	if current.roundTrip < here {
		here = current.roundTrip
	}
	var usable []sample
	for _, s := range others {
		if !s.canReplace(current) {
			continue
		}
		if usable = append(usable, s); s.roundTrip < best {
			best = s.roundTrip
		}
	}
	for _, s := range usable {
		if isMuchNearer(s.roundTrip, here) && !isMuchNearer(best, s.roundTrip) {
			nearer = append(nearer, s.address)
		}
	}
	return nearer, len(usable) == len(others)
}

// move reports false if the session is short of time, or if a snapshot would have to be restarted.
func (n *nearestSearch) move(address string) bool {
	c, l := n.client, n.link
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := l.session; l.err != nil || c.closed != nil || s != nil && time.Until(s.deadline) < s.timeout/2 {
		return false
	}
	for _, w := range l.watches {
		if !w.signalOnly && w.since == 0 {
			return false
		}
	}
	l.destination = address
	c.dropLink(l, errMoving)
	return true
}
