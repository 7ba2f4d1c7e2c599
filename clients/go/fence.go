package tidelock

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// A write without a guard may rely on any grant that the application has not finished with. It lists
// them all in the option fence, so the leader rejects it after a loss that the client has yet to notice.

// Beyond this many grants, a write lists none: its session and the known losses fence it.
const fenceListedMax = 1000

// entries returns the grant's nodes as the options fence and holding list them.
func (g *Grant) entries() (entries []any) {
	cluster := fmt.Sprintf("%x", uint64(g.session.client.founding.Load()))
	for _, path := range g.paths {
		entries = append(entries, []any{path, g.Token, cluster})
	}
	return entries
}

// isFencing requires the client's mutex.
func (g *Grant) isFencing() bool {
	_, found := g.session.client.fencing[g]
	return found
}

// dismiss records that the application has finished with the grant. It requires the client's mutex.
func (g *Grant) dismiss() { delete(g.session.client.fencing, g) }

// applyFence completes the option fence, or fails a write that may rely on something that is lost. It
// runs in the critical section that queues the write, so a later release is also applied later.
func (c *Client) applyFence(r *request) error {
	if len(r.guard) == 0 && !r.unguarded && r.kind == nil {
		if err := c.listGrants(r); err != nil {
			return err
		}
		if err := c.checkEphemerals(r); err != nil {
			return err
		}
	}
	if len(r.fence) == 0 || !r.takesGuards() {
		return nil
	}
	e := requestEncoders.Get().(*encoder)
	defer requestEncoders.Put(e)
	e.buffer.Reset()
	e.buffer.Write(r.options)
	e.EncodeString("fence")
	if err := e.value(r.fence, argumentDepth); err != nil {
		return err
	}
	r.options, r.optionCount = append([]byte(nil), e.buffer.Bytes()...), r.optionCount+1
	return e.reserve(len(r.args) + len(r.guard))
}

func (c *Client) listGrants(r *request) error {
	lists := len(c.fencing) <= fenceListedMax
	if !lists && (c.nextLoss.IsZero() || time.Now().Before(c.nextLoss)) {
		return nil
	}
	var next time.Time
	for g := range c.fencing {
		if !g.held() {
			return g.fenceError()
		}
		next = earlier(next, g.deadline)
		for i := 0; lists && i < len(g.paths) && g.conversions == 0; i++ { // a conversion deletes the node
			r.fence = append(r.fence, []any{g.paths[i], g.Token})
		}
	}
	c.nextLoss = next
	return nil
}

// earlier takes the zero time for never.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

func (g *Grant) fenceError() error {
	name := "guard_failed"
	if Name(g.err) == "session_expired" && len(g.blocks) == 0 {
		name = "session_expired"
	}
	return newError(name, "the grant %s was lost (%v), and this write may rely on it: release that grant first, "+
		"write with the context or the Guarded view of another grant, or pass Unguarded()", g.Path, g.err)
}

var outerLockLine = regexp.MustCompile(`^([0-9a-f]{1,16}) ([0-9]{1,19}) (/.*)$`)

// readOuterLocks returns the grants of the commands, such as `tidelock lock`, under which the process runs.
func readOuterLocks() (entries []any, err error) {
	for _, line := range strings.FieldsFunc(os.Getenv("TIDELOCK_GUARDS"), func(r rune) bool { return r == '\n' }) {
		fields := append(outerLockLine.FindStringSubmatch(line), "", "", "")
		token, err := strconv.ParseInt(fields[2], 10, 64)
		if err != nil {
			return nil, newError("config", "TIDELOCK_GUARDS is damaged: pass it on unchanged, or unset it")
		}
		entries = append(entries, []any{fields[3], token, fields[1]})
	}
	return entries, nil
}
