// tab_maintenance.js -- the Maintenance tab. `r` is the response of /api/care.

const ARCHIVE_LATE_MS = 300000, TRANSFER_MS_MAX = 100;

/** @type {(r: Json) => Content} */
function backups(r) {
  let latest = null;
  try { latest = JSON.parse(r.backup); } catch { /* there is no record, or a client has overwritten it */ }
  return [el('p', {}, latest?.time_ms ? 'The latest scheduled backup was taken ' + ago(r, latest.time_ms) + '. Its size is ' + bytes(latest.bytes) + '.' :
    'No scheduled backup is recorded.'),
  note(r.archive === undefined ? 'This server has no archive, which point-in-time recovery needs.' : 'Archive: ' + text(r.archive) +
    (r.archive_waits_ms > ARCHIVE_LATE_MS ? '. The archive is behind the latest changes by ' + duration(r.archive_waits_ms) + '.' : '')),
  command('tidelock backup save --dir /var/lib/tidelock-backup --keep 24h,14d,8w')];
}

/** Only what this server observed. @type {(c: Json, x: Json) => string} */
function leaderChange(c, x) {
  if (!x.before) return 'first leader since startup';
  const gap = x.leaderless_ms < TRANSFER_MS_MAX ? '' : '; this server knew no leader for ' + (x.leaderless_ms / 1000).toFixed(1) + ' s';
  if (x.before === c.id) return 'this server handed over or lost the leadership' + gap;
  return 'server ' + x.before + (x.was_reached ? ' stepped down' : ' stopped responding') + gap;
}

/** @type {(c: Json, r: Json) => Content} */
const leaders = (c, r) => [filteredTable(['leader', '/why', '#ago'],
  /** @type {Json[]} */ (r.leaders).map(x => [x.leader, leaderChange(c, x), since(r, x.time_ms)]), 'This server has not seen a leader yet.'),
r.leader_changes > r.leaders.length ? note('These are the latest ' + r.leaders.length + ' of ' + count(r.leader_changes) + ' changes.') : ''];

/** @type {(c: Json, r: Json) => Content} */
function warnings(c, r) {
  if (r.log === undefined) return note('Only administrators see the log, because it names paths.');
  return filteredTable(['/newest first'], (r.log ? text(r.log) : '').split('\n').filter(Boolean).reverse().map(line => [el('code', {}, line)]),
    'No warnings or errors since the server started ' + duration(c.uptime_ms) + ' ago.');
}

/** @type {(settings: Json[]) => Content} */
const configuration = settings => [filteredTable(['key', '/value', 'from'],
  [...settings.filter(x => x.from !== 'default'), ...settings.filter(x => x.from === 'default' && x.value)].map(x => [x.name, text(x.value), x.from]), ''),
command('tidelockd --help')];

/** @type {(c: Json) => Promise<Content>} */
function maintenanceTab(c) {
  const care = api('care');
  return Promise.all([cardOf('Backups', () => care.then(backups)), cardOf('Leaders', () => care.then(r => leaders(c, r))),
    cardOf('Latest warnings and errors of this server', () => care.then(r => warnings(c, r))),
    cardOf('Configuration of this server', () => care.then(r => configuration(r.configuration)))]);
}
