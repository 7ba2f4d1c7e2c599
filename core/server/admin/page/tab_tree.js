// tab_tree.js -- the Tree tab: one node, its children and its history.

const RULE_ANY = '\x01'; // a wildcard in a rule's path
const CHANGES_SHOWN = 50;

/** @type {(path: string) => Element} */
function pathForm(path) {
  /** @type {(event: Event) => void} */
  const onsubmit = event => {
    event.preventDefault();
    location.hash = 'tree=' + encodeURIComponent(byId('path').value);
  };
  return el('form', { onsubmit }, el('input', { id: 'path', name: 'path', value: path, 'aria-label': 'Path' }), el('button', {}, 'Open'));
}

/** @type {(path: string) => Content} */
function breadcrumbs(path) {
  const names = path.split('/').filter(Boolean);
  return [nodeLink('/'), names.map((name, i) => [i ? ' / ' : ' ', nodeLink('/' + names.slice(0, i + 1).join('/'), name)])];
}

/** @type {(t: Json) => Content} */
function nodeValue(t) {
  if (t.data === undefined) return command('tidelock get ' + quoted(t.path));
  const isCut = t.data_bytes < t.bytes;
  return [t.data.base64 === undefined ? el('pre', {}, t.data) : [note('The value is not text. In Base64:'), el('pre', {}, t.data.base64)],
    isCut ? [el('p', { class: 'warn' }, 'The value is cut after ' + count(t.data_bytes) + ' of ' + count(t.bytes) + ' bytes.'),
      command('tidelock get ' + quoted(t.path))] : ''];
}

/** @type {(t: Json) => Element} */
function nodeCard(t) {
  const facts = [count(t.children) + (t.children === 1 ? ' child' : ' children'), bytes(t.bytes), 'version ' + t.version,
    t.changed_ms && 'changed ' + ago(t, t.changed_ms), t.session && 'owned by session ' + t.session];
  return card(breadcrumbs(t.path), pathForm(t.path), note(facts.filter(Boolean).join(', ')),
    t.quota_nodes === undefined ? '' : el('p', {}, 'Quota usage: nodes ' + count(t.quota_nodes) + ' of ' + (t.quota_nodes_max ? count(t.quota_nodes_max) : 'unlimited') +
      ', data ' + bytes(t.quota_bytes) + ' of ' + (t.quota_bytes_max ? bytes(t.quota_bytes_max) : 'unlimited')),
    nodeValue(t));
}

/** @type {(path: string) => Element} */
const deletedLink = path => el('p', {}, el('a', { href: '#deleted=' + encodeURIComponent(path) }, 'Find deleted children'));

/** @type {(t: Json) => Element} */
const childrenCard = t => card('Children', pagedTable(t, ['/name', '#children', '#size', '#version', '#changed'],
  n => [nodeLink((t.path === '/' ? '' : t.path) + '/' + text(n.name), text(n.name)), count(n.children), bytes(n.bytes), n.version, ago(t, n.changed_ms)],
  t.children ? 'None that you may read.' : 'None.'), deletedLink(t.path));

/** @type {(paths: string[]) => Element} */
const readableCard = paths => card('Paths that you may read', filteredTable(['/path'],
  paths.map(path => [path.includes(RULE_ANY) ? path.replaceAll(RULE_ANY, '*') : nodeLink(path)]), 'None.'));

/** Marks what lies between the beginning and the end that both texts share. @type {(own: string, other: string) => Content} */
function difference(own, other) {
  const a = [...own], b = [...other], common = Math.min(a.length, b.length);
  let head = 0, tail = 0;
  while (head < common && a[head] === b[head]) head++;
  while (head + tail < common && a.at(-1 - tail) === b.at(-1 - tail)) tail++;
  return [a.slice(0, head).join(''), el('mark', {}, a.slice(head, a.length - tail).join('')), a.slice(a.length - tail).join('')];
}

/** The server sends the part of a long value in which it begins to differ. @type {(v?: Json, other?: Json) => Content} */
function pastValue(v, other) {
  if (!v) return UNKNOWN;
  if (v.data === undefined || v.bytes === 0) return el('span', { class: 'soft' }, bytes(v.bytes));
  const end = v.skipped_bytes + v.data_bytes;
  return [el('code', {}, typeof v.data === 'string' && typeof other?.data === 'string' ? difference(v.data, other.data) : text(v.data)),
    v.data_bytes < v.bytes ? el('small', {}, 'bytes ' + count(v.skipped_bytes + 1) + ' to ' + count(end) + ' of ' + count(v.bytes)) : ''];
}

/** @type {(x: Json) => Content} */
const author = x => [x.by_server ? 'the cluster (an expiry or a timer)' : text(x.client), x.recipe ? el('small', {}, 'through ' + text(x.recipe)) : ''];

/** @type {(rows: Json[]) => Content} */
function hiddenValues(rows) {
  if (rows.some(x => x.hidden)) return note(sentence('past values need the permission `write` on this path'));
  return rows.some(x => (x.old ?? x.new) && (x.old ?? x.new).data === undefined) ? note(sentence('this server shows values only with `admin-data = yes`')) : '';
}

/** @type {(l: Json, x: Json) => Content} */
function changeKind(l, x) {
  if (x.kind === 'gap') return el('span', { class: 'warn' }, 'unknown: this server has no record ' + (x.from_ms ? 'from ' + ago(l, x.from_ms) + ' until then' : 'before then'));
  if (x.kind === 'forgotten') return el('span', { class: 'warn' }, 'this change and earlier ones were discarded');
  if (x.kind === 'thinned') return el('span', { class: 'warn' }, 'earlier creations and deletions may have been discarded');
  return x.kind === 'erased' ? el('span', { class: 'warn' }, 'earlier changes were erased') : x.kind;
}

/** @type {(path: string) => Promise<Element>} */
const historyCard = path => cardOf('History', async () => {
  const l = await list('history', 'changes', { path }, CHANGES_SHOWN);
  return [pagedTable(l, ['#when', '/change', 'user', '/client', '/old value', '/new value', '#zxid'],
    x => [moment(l, x.time_ms), changeKind(l, x), text(x.user), author(x), pastValue(x.old, x.new), pastValue(x.new, x.old), x.zxid],
    'No change is recorded. Ephemeral nodes, and those of the service, have no history.'), hiddenValues(l.rows),
  l.partial ? el('p', { class: 'warn' }, 'Changes that you may not read are left out.') : '', command('tidelock history ' + quoted(path))];
});

/** A view of its own, because it searches the history of the whole subtree. @type {(c: Json, path?: string) => Promise<Content>} */
const deletedTab = async (c, path = '/') => [card(breadcrumbs(path)), await cardOf('Deleted children', async () => {
  const l = await list('deleted', 'changes', { path }, CHANGES_SHOWN);
  return [pagedTable(l, ['/path', '#when', '/change', 'user', '/client', '#zxid'],
    x => [nodeLink(text(x.path)), moment(l, x.time_ms), changeKind(l, x), text(x.user), author(x), x.zxid], 'No deletion is recorded.'),
  l.partial ? el('p', { class: 'warn' }, 'Changes that you may not read are left out.') : '', command('tidelock history ' + quoted(path) + ' --recursive')];
})];

/** Without a path, it opens the top of what the user may read. @type {(c: Json, path?: string) => Promise<Content>} */
async function treeTab(c, path) {
  try {
    const t = await list('tree', 'list', { path: path || '/' });
    return [nodeCard(t), childrenCard(t), await historyCard(t.path)];
  } catch (error) {
    if (!isRefusal(error)) throw error;
    const readable = [...new Set(/** @type {Json[]} */ (error.body.readable ?? []).map(x => text(x.path)))].sort();
    if (!path && readable.length === 1 && !readable[0].includes(RULE_ANY)) return treeTab(c, readable[0]);
    return [card(breadcrumbs(path || '/'), pathForm(path || '/'), el('p', {}, sentence(error.message))),
      error.body.readable ? readableCard(readable) : error.status === 404 && path ? [await historyCard(path), deletedLink(path)] : ''];
  }
}
