package tidelock

import (
	"context"
	"errors"
	"sync"
)

// Partition is the grant of one partition, for a task of [Client.RunPartitions].
type Partition struct {
	*Grant
	Number int // from 0 to count-1
}

// partitionLoop is one call of RunPartitions.
type partitionLoop struct {
	*loop
	path string
	task func(context.Context, *Partition) error
}

// partitionRun keeps the task of one partition running while that partition is assigned.
type partitionRun struct {
	stop    context.CancelFunc
	stopped chan struct{}
}

var errTaskReturned = errors.New("the task has returned while its partition is assigned")

// RunPartitions shares the partitions 0 to count-1 with the other workers at path, and runs task for each
// partition that this worker owns. Each task has its own goroutine, and runs as in [Grant.Do].
//
// When a partition moves to another worker, the task's context is cancelled, and the partition is handed
// over once the task has returned. Until then, writes with the partition's [Grant.Context] still succeed.
// A task that returns or panics while its partition is assigned is restarted after a pause.
//
// RunPartitions continues through outages and expired sessions, and never returns before its tasks. It
// returns ctx.Err() when ctx is done, nil when the client is closed, or the cluster's rejection.
func (c *Client) RunPartitions(ctx context.Context, path string, count int, task func(context.Context, *Partition) error) error {
	if task == nil {
		return newError("bad_params", "RunPartitions needs a task")
	}
	p := &partitionLoop{c.startLoop("partitions", c.FullPath(path)), c.FullPath(path), task}
	defer p.end()
	for {
		var member *Grant
		_, err := c.openSession(ctx)
		if p.enter(loopWaiting); err == nil {
			member, err = c.waitFor(ctx, grantKind{managed: true}, "partitions.join", Map{"path": p.path, "count": count}, unguarded)
		}
		if err == nil {
			err = p.serve(ctx, member)
		}
		if isTransient(err) {
			err = p.backOff(ctx, "partitions.join", err)
		}
		if Name(err) == "closed" {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// serve runs the tasks of one membership, and leaves after they have released their partitions.
func (p *partitionLoop) serve(ctx context.Context, member *Grant) error {
	serving, stop := context.WithCancel(ctx)
	var first sync.Once
	var cause error
	end := func(err error) {
		first.Do(func() { cause = err })
		stop()
	}
	go func() {
		<-member.Context().Done() // at the latest with the release below
		end(member.lost(member.endCause()))
	}()
	var runs sync.WaitGroup
	end(p.follow(serving, member, func(ctx context.Context, number int, previous *partitionRun) *partitionRun {
		ctx, cancel := context.WithCancel(ctx)
		run := &partitionRun{cancel, make(chan struct{})}
		runs.Add(1)
		go func() {
			defer runs.Done()
			defer close(run.stopped)
			if previous != nil {
				<-previous.stopped
			}
			if err := p.own(ctx, member, number); ctx.Err() == nil {
				end(err)
			}
		}()
		return run
	}))
	runs.Wait()
	brief, cancel := context.WithTimeout(context.Background(), cleanupTimeout)
	defer cancel()
	_ = member.ReleaseContext(brief) // continues in the background
	return cause
}

// follow starts and stops runs as the assignment changes. It returns why it cannot continue.
func (p *partitionLoop) follow(ctx context.Context, member *Grant, start func(context.Context, int, *partitionRun) *partitionRun) error {
	args := Map{"path": p.path, "member": member.Token}
	runs, assigned := map[int]*partitionRun{}, map[int]bool{}
	for {
		result, err := p.client.call(ctx, "partitions.assigned", args, unguarded)
		if Name(err) == "refused" { // the member is gone
			return member.lost(err)
		}
		if isTransient(err) && member.Held() {
			delete(args, "known") // so that the next response, which ends the retrying, is immediate
			if err = p.backOff(ctx, "partitions.assigned", err); err == nil {
				continue
			}
		}
		if err != nil {
			return err
		}
		p.enter(loopActive)
		args["known"] = asList(result["partitions"])
		before := assigned
		assigned = map[int]bool{}
		for _, value := range asList(result["partitions"]) {
			number := int(asInt(value))
			if assigned[number] = true; !before[number] {
				runs[number] = start(ctx, number, runs[number])
			}
		}
		for number := range before {
			if !assigned[number] {
				runs[number].stop()
			}
		}
	}
}

// own runs one partition's task again and again, until ctx is done or the cluster rejects the acquisition.
func (p *partitionLoop) own(ctx context.Context, member *Grant, number int) error {
	attempts := &loop{LoopStatus: LoopStatus{Path: p.Path}, client: p.client} // each partition has its own pause
	args := Map{"path": p.path, "member": member.Token, "partition": number}
	for ctx.Err() == nil {
		g, err := p.client.waitFor(ctx, grantKind{}, "partitions.acquire", args, unguarded)
		operation := "partitions.acquire"
		if err == nil {
			attempts.enter(loopActive)
			if operation, err = "partitions.run", p.runTask(ctx, &Partition{g, number}); g.Err() != nil {
				attempts.enter(loopWaiting)
				continue
			}
		} else if Code(err) == "not_assigned" { // follow is about to stop this run
			sleep(ctx, loopPauseMin)
			continue
		} else if !isTransient(err) && Name(err) != "refused" { // after a refusal, follow learns that the member is gone
			return err
		}
		if err = attempts.backOff(ctx, operation, err); err != nil {
			return err
		}
	}
	return ctx.Err()
}

func (p *partitionLoop) runTask(ctx context.Context, partition *Partition) error {
	err := partition.do(ctx, func(taskCtx context.Context, g *Grant) error {
		if err := taskCtx.Err(); err != nil {
			return err
		}
		go func() {
			<-taskCtx.Done()
			p.client.mu.Lock()
			defer p.client.mu.Unlock()
			g.signalStop()
		}()
		err := recovering(func() error { return p.task(taskCtx, partition) })
		isConsequence := taskCtx.Err() != nil && (errors.Is(err, taskCtx.Err()) || Name(err) != "")
		if err != nil && !isConsequence {
			p.printFailure("partitions.run", err)
		}
		p.client.mu.Lock()
		defer p.client.mu.Unlock()
		g.handedOver = g.handedOver || ctx.Err() != nil
		return err
	}, true)
	if err == nil {
		return errTaskReturned
	}
	return err
}
