// tab_locks.js -- the Locks tab. All of its data comes from the leader.

const DEADLOCKS_KEPT = 16; // as in core/resolver/locks/table.h

/** The client of a row's session. @type {(l: Json, x: Json) => Content} */
function clientOf(l, x) {
  if (x.absent) return count(x.absent) + ' more in the queue, whose calls have not reached this leader';
  if (x.session === undefined) return 'the holder was lost';
  const client = l.clients.get(x.session);
  if (!client) return el('span', { class: 'soft' }, 'no connection found for this session');
  return [client.name ? text(client.name) : 'unnamed', el('small', {}, client.address + ', on server ' + client.server)];
}

/** @type {(l: Json) => Content} */
const missingHolders = l => l.complete ? '' : el('p', { class: 'warn' }, 'The leader does not know all holders: it is still loading them, or there are too many.');

/** @type {(l: Json, d: Json) => Content} */
function cycle(l, d) {
  /** @type {Json[]} */
  const steps = d.steps;
  /** @type {(step: Json) => string} */
  const who = step => 'session ' + step.session + (l.clients.get(step.session)?.name ? ' (' + text(l.clients.get(step.session).name) + ')' : '');
  return steps.map((step, i) => el('div', {}, who(step), ' waits for ', nodeLink(text(step.path)),
    i + 1 < steps.length || steps.length === d.length ? ', held by ' + who(steps[(i + 1) % steps.length]) : ', and so on for ' + d.length + ' steps'));
}

/** @type {() => Promise<Content>} */
async function deadlocks() {
  const l = await list('deadlocks', 'deadlocks');
  return [pagedTable(l, ['/cycle, whose first call was failed', '#found'], d => [cycle(l, d), ago(l, d.since_ms)], 'This leader has found none.'),
  l.rows.length < DEADLOCKS_KEPT ? '' : el('p', { class: 'warn' }, 'The leader keeps only ' + DEADLOCKS_KEPT + ', so there may be more.')];
}

/** @type {(query?: Record<string, string>) => Promise<Content>} */
async function holdersAndWaiters(query) {
  const l = await list('holds', 'holds', query);
  return [missingHolders(l), pagedTable(l, ['/path', 'recipe', 'state', 'user', '/client', '#session', '#token', '#for'],
    x => [lockLink(text(x.path)), text(x.recipe), [el('span', { class: x.state === 'holds' ? 'pill' : 'warn' }, x.state), x.detail ? el('small', {}, text(x.detail)) : ''],
      text(x.user), [x.label ? el('div', {}, text(x.label)) : '', clientOf(l, x)], text(x.session), text(x.token), (x.older ? 'over ' : '') + since(l, x.since_ms)],
    l.complete ? 'No client holds or waits for a lock or another grant.' : 'None is known yet.')];
}

/** @type {(query?: Record<string, string>) => Promise<Content>} */
async function hottestLocks(query) {
  const l = await list('locks', 'locks', query);
  /** @type {(ms: number) => string} */
  const time = ms => ms < 10000 ? count(ms) + ' ms' : duration(ms);
  return [note('Totals cover the term of this leader, which began ' + ago(l, l.since_ms) + '. The leader forgets idle locks when its table is full.'),
    pagedTable(l, ['/path', 'recipe', '#total wait', '#acquisitions', '#mean hold', '#holders', '#waiters'],
      x => [lockLink(text(x.path)), text(x.recipe), time(x.wait_ms), count(x.acquisitions), x.holds ? time(x.hold_ms / x.holds) : UNKNOWN,
        count(x.holders), count(x.waiters)], 'None is known.'), command('tidelock locks')];
}

/** @type {() => Promise<Content>} */
async function waitingCalls() {
  const l = await list('waiting', 'calls');
  return pagedTable(l, ['function', '/watches', 'user', '/client', '#session', '#at this leader for'],
    x => [text(x.function), text(x.path), text(x.user), clientOf(l, x), x.session, since(l, x.since_ms)], 'No call is waiting at the leader.');
}

/** @type {() => Promise<Content>} */
async function queues() {
  const l = await list('queues', 'queues');
  return [l.complete ? '' : el('p', { class: 'warn' }, 'There may be more: the leader is still searching for queues, or there are too many.'),
    pagedTable(l, ['/path', '#ready', '#oldest', '#claimed', '#abandoned', '#delayed', '#dead', '#idle workers'],
      x => [lockLink(text(x.path)), count(x.ready), x.ready ? duration(x.oldest_ms) : '', count(x.claimed), count(x.abandoned), count(x.delayed),
        el('span', { class: x.dead ? 'warn' : '' }, count(x.dead)), count(x.waiting)], 'No queue has items or workers.'),
    l.rows.length ? note('To list the failed items of a queue, run tidelock queue status with its path.') : ''];
}

/** @type {() => Promise<Content>} */
const locksTab = () => Promise.all([
  byId('filter').value ? note('On this tab, the filter does not search the names and addresses of clients.') : '',
  cardOf('Latest deadlocks', deadlocks), cardOf('Holders and waiters', holdersAndWaiters),
  cardOf('Hottest locks', hottestLocks), cardOf('Queues', queues), cardOf('Waiting calls of all recipes', waitingCalls)]);
