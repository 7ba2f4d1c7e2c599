package tidelock

import "context"

// joins tracks the unfinished calls of registry.join for one member. All joins of a session share
// the member's node and token, so only the last one to finish can tell whether a caller has it.
type joins struct {
	node   string
	open   int
	orphan int64 // the token of a member that an abandoned call has created
	kept   int64 // the token that a caller has received
}

// trackJoin applies to every call of registry.join, because releasing a late result like any other
// grant could remove the member of a later call.
func (r *request) trackJoin(args any) {
	if r.function == "registry.join" {
		r.member = r.path + "/members/" + asString(argumentsOf(args)["id"])
	}
}

func (s *Session) beginJoin(r *request) {
	if s.joins[r.member] == nil {
		s.joins[r.member] = &joins{}
	}
	s.joins[r.member].open++
}

// endJoin removes a member that no caller has received. value is nil if the call has failed.
func (s *Session) endJoin(r *request, value Map, received bool) {
	j, token := s.joins[r.member], asInt(value["token"])
	switch {
	case value == nil:
	case received:
		j.kept = token
	case token == asInt(value["version"]): // otherwise the call has only updated the member
		j.node, j.orphan = asString(value["path"]), token
	}
	if j.open--; j.open > 0 {
		return
	}
	delete(s.joins, r.member)
	if j.orphan != 0 && j.orphan != j.kept {
		s.cleanUp(memberKind.release, Map{"path": j.node, "token": j.orphan})
	}
}

// removeOwnMember removes a member that an expired session of this client has left behind, and
// reports whether the ID may be free now. The token keeps it from removing any other member.
func (r *Registry) removeOwnMember(ctx context.Context, id string) bool {
	c, args := r.client, Map{"path": r.path, "id": id}
	c.mu.Lock()
	expired := c.expiredSessions
	c.mu.Unlock()
	if len(expired) == 0 {
		return false
	}
	member, err := c.query(ctx, "registry.get", args)
	for _, session := range expired {
		if session == asInt(member["session"]) {
			args["token"] = member["token"]
			_, err = c.call(ctx, "registry.leave", args, unguarded)
			return err == nil
		}
	}
	return member == nil && err == nil
}
