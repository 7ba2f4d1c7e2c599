// tab_cluster.js -- the Cluster tab, and the cluster's health on all tabs. `c` is the response of /api/cluster.

const CHART_MS = 300000;
/** @type {{ms: number, zxid: number}[]} */
const samples = [];
/** @type {Record<string, string[]>} */
const LEVELS = { ok: ['good', 'OK'], warn: ['warn', 'Warning'], bad: ['bad', 'Critical'] };

/** @type {(c: Json) => void} */
function sample(c) {
  if (!samples.length || samples[samples.length - 1].ms < c.now_ms - 500) samples.push({ ms: c.now_ms, zxid: c.zxid });
  while (samples[0].ms < c.now_ms - CHART_MS) samples.shift();
}

/** @type {(c: Json) => Element} */
function changesCard(c) {
  const rates = samples.slice(1).map((s, i) => [s.ms, Math.max(0, s.zxid - samples[i].zxid) * 1000 / (s.ms - samples[i].ms)]);
  if (rates.length < 2) return card('Changes per second', note('Collecting samples.'));
  const top = Math.ceil(Math.max(1, ...rates.map(r => r[1]))), span = c.now_ms - rates[0][0];
  const d = rates.map(([ms, r], i) => (i ? 'L' : 'M') + (100 - 100 * (c.now_ms - ms) / span) + ' ' + (19.7 - 19.4 * r / top)).join('');
  return card('Changes per second: ' + count(rates[rates.length - 1][1]), el('div', { class: 'chart' },
    el('div', { class: 'y' }, el('span', {}, count(top)), el('span', {}, 0)),
    el('svg', { viewBox: '0 0 100 20', preserveAspectRatio: 'none' }, el('path', { d })),
    el('div', { class: 'x' }, el('span', {}, duration(span) + ' ago'), el('span', {}, 'now'))));
}

/** The class, the word and the headline. Findings are sorted by severity. @type {(c: Json) => string[]} */
function verdict(c) {
  const worst = c.findings.length ? c.findings[0].level : 'ok';
  if (!c.ready) return ['bad', 'not serving', 'This server cannot serve clients'];
  if (worst === 'bad') return ['bad', 'critical', 'The cluster needs attention now'];
  return worst === 'warn' ? ['warn', 'warnings', 'The cluster works, with warnings'] : ['good', 'healthy', 'The cluster is healthy'];
}

/** @type {(c: Json, findings: Json[]) => Element} */
function findingsCard(c, findings) {
  const [cls, , headline] = verdict(c);
  return el('section', { class: 'card state ' + (cls === 'good' ? '' : cls) }, el('strong', {}, headline),
    findings.map(f => el('div', { class: 'finding' }, el('span', { class: LEVELS[f.level][0] }, LEVELS[f.level][1]),
      el('div', {}, sentence(f.what), f.to_do ? el('p', {}, sentence(f.to_do)) : ''))));
}

/** Outages and unenforced permissions are shown on every tab. @type {(c: Json) => Content} */
function banner(c) {
  const urgent = /** @type {Json[]} */ (c.findings).filter(f => f.level === 'bad' || f.check === 'access');
  return urgent.length ? findingsCard(c, urgent) : '';
}

/** @type {(m: Json) => Element} */
function connection(m) {
  if (m.self || m.responds) return el('span', { class: 'good' }, m.self ? 'this server' : 'responding');
  return el('span', { class: 'bad' }, m.to && m.from ? 'not responding' : m.to ? 'outbound only' : m.from ? 'inbound only' : 'unreachable');
}

/** @type {(members: Json[], lags: Json[]) => Element} */
function serversCard(members, lags) {
  const placed = members.some(m => m.zone || m.lead_priority);
  return card('Servers', table(['id', 'role', 'connection', '/client address', '/peer address', '#slots behind', ...placed ? ['zone', '#priority'] : []],
    members.map(m => [m.id, el('span', { class: m.leads ? 'pill' : '' }, m.leads ? 'leader' : m.kind), connection(m), text(m.client), text(m.peer),
      count(lags.find(l => l.id === m.id)?.lag), ...placed ? [text(m.zone), count(m.lead_priority)] : []]), 'No servers are known yet.'));
}

/** @type {(c: Json) => Promise<Content>} */
async function clusterTab(c) {
  const leader = await api('leader').catch(error => { if (isRefusal(error)) return error.body; throw error; });
  return [findingsCard(c, c.findings), serversCard(c.members, leader.members ?? []),
    el('div', { class: 'tiles' }, tile(count(c.nodes), 'nodes'), tile(bytes(c.data_bytes), 'data'),
      tile(count(leader.sessions), leader.error ? 'sessions (no data from the leader)' : 'sessions'),
      tile(count(c.watches), 'watches on this server'), tile(count(c.connections), 'connections to this server'),
      tile(bytes(c.disk_free_bytes), 'free disk space of this server'), tile(bytes(c.memory_bytes), 'memory of this server'),
      tile(since(c, c.log_since_ms), 'watch history')),
    changesCard(c),
    card('This server', note('Version ' + c.version + ', format level ' + c.level + ', up for ' + duration(c.uptime_ms) + '.'),
      command('tidelock status'), command('tidelock doctor'))];
}
