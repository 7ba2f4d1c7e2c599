// tab_clients.js -- the Clients tab: the load on this server.

const CLIENTS_SHOWN = 1000;
/** The previous sample of each connection. @type {{ms: number, of: Map<number, Json>}} */
let clientsBefore = { ms: 0, of: new Map() };

/** @type {() => Promise<Content>} */
async function clients() {
  const l = await list('clients', 'clients', {}, CLIENTS_SHOWN), before = clientsBefore;
  /** @type {Json[]} */
  const rows = l.rows;
  clientsBefore = { ms: l.now_ms, of: new Map(rows.map(x => [x.number, x])) };
  /** Per second. @type {(x: Json, name: string) => number} */
  const rate = (x, name) => {
    const old = before.of.get(x.number);
    return old && old.connected_ms < x.connected_ms ? (x[name] - old[name]) * 1000 / Math.max(1, l.now_ms - before.ms) : x[name] * 1000 / Math.max(1000, x.connected_ms);
  };
  rows.sort((a, b) => rate(b, 'work') - rate(a, 'work'));
  return [pagedTable(l, ['/client', 'user', '/session', 'protocol', '#requests/s', '#server load', '#sent/s', '#watches', '#unread', '#connected for'],
    x => [[x.name ? text(x.name) : 'unnamed', el('small', {}, text(x.address))], text(x.user),
      text(x.session_ids.join(', ') + (x.sessions > x.session_ids.length ? ' and ' + count(x.sessions - x.session_ids.length) + ' more' : '')), x.wire,
      count(rate(x, 'requests')), (rate(x, 'work') / 1e4).toFixed(1) + ' %', bytes(rate(x, 'sent_bytes')), count(x.watches),
      bytes(x.unread_bytes), duration(x.connected_ms)], 'No clients are connected.'), command('tidelock top')];
}

/** @type {(busy: Json) => Content} */
function busiestPaths(busy) {
  const paths = /** @type {Json[]} */ (busy.paths).sort((a, b) => b.requests - a.requests);
  return filteredTable(['/path', '#requests/s, estimated'], paths.map(x => [nodeLink(text(x.path)), count(x.requests * 1000 / Math.max(1, busy.within_ms))]),
    'No request was sampled recently.');
}

/** @type {(busy: Json) => Content} */
function slowRequests(busy) {
  const slow = /** @type {Json[]} */ (busy.slow).sort((a, b) => a.call - b.call || b.took_us - a.took_us);
  return [filteredTable(['/method', '/target', '/client', 'user', '#duration', '/possible cause', '#ago'], slow.map(x => [
    x.method + (x.result === 'ok' ? '' : ': ' + x.result), text(x.about), text(x.client), text(x.user), (x.took_us / 1e6).toFixed(3) + ' s',
    text([x.call && 'the recipe call may have waited, for example for a lock', x.leader_changes > 0 && 'the leader changed',
      x.stalls > 0 && 'the server stalled'].filter(Boolean).join(', ')),
    duration(busy.loop_ms - x.ended_ms)]), 'No request took longer than 10 ms in the last ten minutes.'), command('tidelock why slow')];
}

/** @type {() => Promise<Content>} */
function clientsTab() {
  const busy = api('busy');
  return Promise.all([cardOf('Clients of this server', clients), cardOf('Busiest paths on this server', () => busy.then(busiestPaths)),
    cardOf('Slowest recent requests on this server', () => busy.then(slowRequests))]);
}
