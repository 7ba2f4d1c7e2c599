// window.js -- navigation, signing in and refreshing. It starts the page, so its name comes last.
//
// Invariant: the page shows no data that is older than STALE_MS without saying so.

const REFRESH_MS = 2000, STALE_MS = 8000;
/** @type {Map<string, {name: string, show: (c: Json, argument?: string) => Promise<Content>}>} */
const TABS = new Map([
  ['cluster', { name: 'Cluster', show: clusterTab }], ['locks', { name: 'Locks', show: locksTab }],
  ['clients', { name: 'Clients', show: clientsTab }], ['tree', { name: 'Tree', show: treeTab }],
  ['recipes', { name: 'Recipes', show: recipesTab }], ['care', { name: 'Maintenance', show: maintenanceTab }],
]);
/** The views without a tab of their own. @type {Map<string, {tab: string, show: (c: Json, argument?: string) => Promise<Content>}>} */
const DETAILS = new Map([['lock', { tab: 'locks', show: lockTab }], ['deleted', { tab: 'tree', show: deletedTab }]]);
const FILTER_MARK = '&filter='; // in the address, after the view
let refreshes = 0, pending = 0; // only the newest refresh changes the page
let dataMs = 0; // when the visible data was requested; 0 if the page shows none
let shownHash = '';

/** @type {(cls: string, word: string) => void} */
function showState(cls, word) {
  update(byId('ready'), word);
  byId('ready').className = 'pill ' + cls;
}

/** @type {() => void} */
function showAge() {
  const isStale = dataMs !== 0 && Date.now() - dataMs > STALE_MS;
  document.body.classList.toggle('stale', isStale);
  byId('stale').hidden = !isStale;
  if (!isStale) return;
  update(byId('stale'), 'This data is out of date. It was requested ' + duration(Date.now() - dataMs) + ' ago.');
  showState('warn', 'stale');
}

/** It does not wait for the server, and discards the responses that are on their way. @type {() => void} */
function signOut() {
  sessionStorage.removeItem(KEY);
  dataMs = 0;
  byId('tools').hidden = true;
  showMain(loginForm(new Error()), 'failure');
  refresh();
}

/** @type {(c: Json, tab: string) => void} */
function showHeader(c, tab) {
  const [cls, word] = verdict(c);
  update(byId('cluster'), text(c.cluster) + ', server ' + c.id);
  document.title = text(c.cluster) + ' – Tidelock';
  showState(cls, word);
  update(byId('user'), c.user === undefined ? '' : c.user + ' ', sessionStorage.getItem(KEY) ? el('button', { onclick: signOut }, 'Sign out') : '');
  update(byId('nav'), [...TABS].map(([key, { name }]) => el('a', { href: '#' + key, 'aria-current': key === tab && 'page' }, name)));
}

/** @type {(event: Event) => void} */
function signIn(event) {
  event.preventDefault();
  // A pasted `key = ...` line, or a whole access file, works too.
  sessionStorage.setItem(KEY, byId('key').value.match(/[\w-]+\.\d+\.[\w-]{43}/)?.[0] ?? 'invalid');
  refresh();
}

/** @type {(error: Error) => Element} */
function loginForm(error) {
  const rejected = sessionStorage.getItem(KEY) !== null;
  sessionStorage.removeItem(KEY);
  showState('soft', 'signed out');
  for (const id of ['cluster', 'user', 'nav']) update(byId(id));
  return el('section', { class: 'card', id: 'login' }, el('h2', {}, 'Sign in'),
    note(sentence('this cluster requires authentication. Open your access file, and paste the line that starts with `key`. You stay signed in until you sign out or close this tab')),
    el('form', { onsubmit: signIn }, el('input', { id: 'key', name: 'key', type: 'password', autocomplete: 'current-password', 'aria-label': 'Key', placeholder: 'Key' }),
      el('button', {}, 'Sign in')),
    rejected ? el('p', { class: 'bad', role: 'alert' }, sentence(error.message)) : '');
}

/** @type {(state: string, headline: string, ...lines: string[]) => Element} */
function problem(state, headline, ...lines) {
  showState('bad', state);
  return el('section', { class: 'card state bad' }, el('strong', {}, headline), lines.map(line => el('p', {}, sentence(line))));
}

/** @type {(error: unknown) => Element} */
function failure(error) {
  if (!(error instanceof RequestError)) return problem('error', 'The page cannot show this view', String(error));
  if (error.status === 401) return loginForm(error);
  if (error.status) return problem('unavailable', 'This server cannot show the page', error.message);
  return problem('no response', 'This server does not respond', 'the server is down, is stuck, or cannot be reached from this browser. The page keeps trying',
    'run `tidelock doctor` to check all servers, and `systemctl status tidelockd` on this server');
}

/** A typed address can have a % that encodes nothing. @type {(argument: string) => string} */
function decoded(argument) {
  return argument.replace(/(%[\da-f]{2})+/gi, run => { try { return decodeURIComponent(run); } catch { return run; } });
}

/** Another view starts from nothing, so that no field keeps what was typed into it. @type {(content: Content, hash: string) => void} */
function showMain(content, hash) {
  if (hash !== shownHash) update(byId('main'));
  shownHash = hash;
  update(byId('main'), content);
  showAge();
}

/** @type {() => Promise<void>} */
async function refresh() {
  const mine = ++refreshes, beganMs = Date.now(), [hash] = location.hash.split(FILTER_MARK);
  const [name, argument = ''] = hash.slice(1).split(/=(.*)/s), tab = DETAILS.get(name)?.tab ?? (TABS.has(name) ? name : 'cluster');
  pending++;
  try {
    const c = await api('cluster');
    sample(c);
    const content = await (DETAILS.get(name) ?? TABS.get(tab))?.show(c, decoded(argument)) ?? '';
    if (mine !== refreshes) return;
    dataMs = beganMs;
    showHeader(c, tab);
    byId('tools').hidden = tab === 'cluster';
    showMain([tab === 'cluster' ? '' : banner(c), content], hash);
  } catch (error) {
    if (mine !== refreshes) return;
    dataMs = 0;
    byId('tools').hidden = true;
    showMain(failure(error), 'failure');
  } finally {
    pending--;
  }
}

/** A hidden tab sends no requests. @type {() => void} */
function tick() {
  showAge();
  if (pending === 0 && !document.hidden && !byId('login')) refresh();
}

/** @type {() => void} */
function openAddress() {
  scrollTo(0, 0);
  byId('filter').value = decoded(location.hash.split(FILTER_MARK)[1] ?? '');
  cursors.clear();
  refresh();
}

byId('filter').oninput = () => {
  const filter = byId('filter').value;
  history.replaceState(null, '', (location.hash.split(FILTER_MARK)[0] || '#') + (filter ? FILTER_MARK + encodeURIComponent(filter) : ''));
  cursors.clear();
  refresh();
};
addEventListener('hashchange', openAddress);
document.addEventListener('visibilitychange', tick);
setInterval(tick, REFRESH_MS);
openAddress();
