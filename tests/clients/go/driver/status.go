package main

import tidelock "tidelock.invalid/tidelock.git/clients/go"

// eventLogger emits each log record as an event.
type eventLogger struct{ isEnabled bool }

func (l eventLogger) Debug(message string, args ...any) { l.Warn(message, args...) }
func (l eventLogger) Info(message string, args ...any)  { l.Warn(message, args...) }

func (l eventLogger) Warn(message string, args ...any) {
	if !l.isEnabled {
		return
	}
	fields := tidelock.Map{}
	for i := 0; i < len(args); i += 2 {
		fields[args[i].(string)] = args[i+1]
	}
	emitEvent("log", message, fields)
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

func describeStatus(status tidelock.Status) tidelock.Map {
	var loops []any
	for _, loop := range status.Loops {
		loops = append(loops, tidelock.Map{"kind": loop.Kind, "path": loop.Path, "state": loop.State, "error": errorText(loop.Err)})
	}
	return tidelock.Map{
		"state": status.State, "server": status.Server, "session": status.Session, "grants": status.Grants,
		"session_remaining_ms": status.SessionRemaining.Milliseconds(), "last_error": errorText(status.LastError), "loops": loops,
	}
}
