// lists.js -- requests to /api/, and tables that are paged and filtered (../api_list.h).
//
// Invariant: a table says that it is empty only if the whole list was searched, and says so if rows are missing.

// The key stays in this tab's session storage, and is sent only to this server.
const KEY = 'tidelock-key';
const REQUEST_MS_MAX = 5000, LIST_REQUESTS_MAX = 10;
/** The starts of the pages up to the visible one, without the first, for each list. @type {Map<string, string[]>} */
const cursors = new Map();

/** A failed request. Its status is 0 if the server did not respond. */
class RequestError extends Error {
  /** @param {number} status @param {Json} body */
  constructor(status, body) {
    super(body.error);
    this.status = status;
    this.body = body;
  }
}

/** @type {(route: string, query?: Record<string, string>) => Promise<Json>} */
async function api(route, query = {}) {
  const key = sessionStorage.getItem(KEY);
  const url = '/api/' + route + '?' + Object.entries(query).map(([name, value]) => name + '=' + encodeURIComponent(value)).join('&');
  let response, body;
  try {
    response = await fetch(url, { headers: key ? { Authorization: 'Bearer ' + key } : {}, signal: AbortSignal.timeout(REQUEST_MS_MAX) });
    body = await response.text();
  } catch {
    throw new RequestError(0, { error: 'no response' });
  }
  const json = response.headers.get('Content-Type') === 'application/json' ? JSON.parse(body) : { error: body.trim() };
  if (!response.ok) throw new RequestError(response.status, json);
  return json;
}

/** Whether a failure concerns only one part of the page. @type {(error: unknown) => error is RequestError} */
const isRefusal = error => error instanceof RequestError && error.status !== 0 && error.status !== 401;

/** A card with the content, or with the reason why there is none. @type {(title: string, content: () => Promise<Content>) => Promise<Element>} */
async function cardOf(title, content) {
  try {
    return card(title, await content());
  } catch (error) {
    if (!isRefusal(error)) throw error;
    return card(title, el('p', { class: 'warn' }, 'Not available. ', sentence(error.message)));
  }
}

/**
 * Requests pages until they have `wanted` rows in `field`. Returns the last response, with all of them in `rows`.
 * @type {(route: string, field: string, query?: Record<string, string>, wanted?: number) => Promise<Json>}
 */
async function list(route, field, query = {}, wanted = 200) {
  const start = cursors.get(route)?.at(-1) ?? '', filter = byId('filter').value, rows = [], clients = new Map();
  for (let after = start, requests = 1, partial = false; ; requests++) {
    const page = await api(route, { ...query, filter, after });
    rows.push(...page[field]);
    for (const client of page.clients_of ?? []) clients.set(client.session, client);
    partial ||= page.partial;
    after = page.next;
    if (!after || rows.length >= wanted || requests === LIST_REQUESTS_MAX) return { ...page, partial, route, start, filter, rows, clients };
  }
}

/** @type {(label: string, route: string, starts: string[]) => Element} */
const pageButton = (label, route, starts) => el('button', { onclick: () => { cursors.set(route, starts); refresh(); } }, label);

/** A table of what list() returned. @type {(l: Json, heads: string[], row: (item: Json) => Content[], empty: string) => Content} */
function pagedTable(l, heads, row, empty) {
  if (!l.start && !l.next && !l.truncated) return table(heads, l.rows.map(row), l.filter ? 'Nothing matches the filter.' : empty);
  const total = l.count === undefined || l.filter ? '' : ' of ' + count(l.count), starts = cursors.get(l.route) ?? [];
  return [table(heads, l.rows.map(row), 'This part of the list has no matching rows.'),
    el('p', { class: 'warn' }, 'The list is incomplete. Rows shown: ' + count(l.rows.length) + total + '. ',
      l.truncated ? 'The server stopped after many entries that are deleted, or that you may not read. ' : '',
      l.start ? [pageButton('First page', l.route, []), ' ', pageButton('Previous page', l.route, starts.slice(0, -1))] : '', ' ',
      l.next ? pageButton('Next page', l.route, [...starts, l.next]) : '')];
}

/** A table of a list that arrived whole. @type {(heads: string[], rows: Content[][], empty: string) => Element} */
function filteredTable(heads, rows, empty) {
  const filter = byId('filter').value.toLowerCase();
  const matching = rows.filter(row => row.some(cell => el('div', {}, cell).textContent?.toLowerCase().includes(filter)));
  return table(heads, matching, rows.length ? 'Nothing matches the filter.' : empty);
}
