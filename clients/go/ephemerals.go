package tidelock

// The application may rely on an ephemeral node as on a lock. So a node that is lost with its session
// fails the writes without a guard, until the application creates it again or calls OpenSession.

// nodeChange is an operation that creates an ephemeral node, or deletes nodes.
type nodeChange struct {
	method, path string
	index        int // in a transaction
}

// trackChange notes an operation, which is a whole write or a part of a transaction.
func (r *request) trackChange(index int, method string, path any, options Map) {
	if method == "delete" || method == "delete_tree" || method == "create" && options["ephemeral"] == true {
		text, _ := textOf(path)
		r.changes = append(r.changes, nodeChange{method, text, index})
	}
}

func (r *request) trackTransaction(operations any) {
	for i, element := range listOf(operations) {
		operation := listOf(element)
		method, _ := textOf(at(operation, 0))
		r.trackChange(i, method, at(operation, 1), argumentsOf(at(operation, 3)))
	}
}

// noteChanges takes the result of a successful write.
func (s *Session) noteChanges(r *request, result Map) {
	for _, change := range r.changes {
		switch change.method {
		case "create":
			created := result
			if r.method == "multi" {
				created = asMap(at(asList(result["results"]), change.index))
			}
			s.ephemerals[asString(created["path"])] = change.path
			delete(s.client.lostNodes, change.path)
		case "delete":
			delete(s.ephemerals, change.path)
		default:
			for path := range s.ephemerals {
				if isWithin(path, change.path) {
					delete(s.ephemerals, path)
				}
			}
		}
	}
}

func (c *Client) checkEphemerals(r *request) error {
	for _, path := range c.lostNodes {
		for _, change := range r.changes {
			if change.method == "create" {
				return nil
			}
		}
		return newError("session_expired", "the ephemeral node %s was lost with its session, and this write may rely "+
			"on it: create the node again, call OpenSession, or pass Unguarded()", c.localPath(path))
	}
	return nil
}
