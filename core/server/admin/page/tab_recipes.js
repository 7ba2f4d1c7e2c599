// tab_recipes.js -- the Recipes tab. Calls run on the leader, but queries run on any server.

/**
 * The functions of all servers, and a warning for each server that is missing.
 * @type {(c: Json) => Promise<{functions: Json[], warnings: Content}>}
 */
async function functionsOfAllServers(c) {
  /** @type {Json[]} */
  const members = c.members, functions = [];
  const results = await Promise.allSettled(members.map(m => m.self || m.responds ? api('recipes', { server: m.id }) : Promise.reject(new Error())));
  const missing = members.filter((m, i) => results[i].status === 'rejected');
  for (const [i, result] of results.entries()) {
    if (result.status === 'rejected' && members[i].self) throw result.reason;
    if (result.status === 'fulfilled') for (const f of result.value.functions) functions.push({ ...f, server: result.value.server, now_ms: result.value.now_ms });
  }
  return { functions, warnings: missing.map(m => el('p', { class: 'warn' }, 'Server ' + m.id + ' did not respond, so its runs are missing.')) };
}

/** @type {(functions: Json[]) => Element} */
const errorsTable = functions => filteredTable(['function', '#server', '#when', '/latest error (up to 160 bytes)'],
  functions.filter(f => f.last_error && !f.is_rejection).sort((a, b) => b.error_ms - a.error_ms)
    .map(f => [text(f.name), f.server, moment(f, f.error_ms), text(f.last_error)]), 'None. An error disappears once another source of its recipe has run.');

/** @type {(functions: Json[]) => Element} */
function totalsTable(functions) {
  /** @type {Map<string, Json>} */
  const totals = new Map();
  for (const f of functions) {
    const sum = totals.get(text(f.name)) ?? { name: text(f.name), calls: 0, errors: 0, rejections: 0, time_us: 0 };
    for (const field of ['calls', 'errors', 'rejections', 'time_us']) sum[field] += f[field] ?? 0;
    sum.is_throttled ||= f.rests_until_ms > f.now_ms;
    totals.set(sum.name, sum);
  }
  return filteredTable(['function', '#calls', '#errors', '#rejections', '#time'], [...totals.values()].sort((a, b) => b.time_us - a.time_us).map(f => [
    [f.name, f.is_throttled ? el('span', { class: 'warn' }, ' throttled') : ''], count(f.calls),
    el('span', { class: f.errors > f.rejections ? 'bad' : '' }, count(f.errors - f.rejections)), count(f.rejections), (f.time_us / 1000).toFixed(1) + ' ms']),
  'No function has run.');
}

/** @type {(c: Json) => Promise<Content>} */
const recipesTab = c => cardOf('Recipe functions', async () => {
  const { functions, warnings } = await functionsOfAllServers(c);
  return [warnings, el('h3', {}, 'Errors'), errorsTable(functions), el('h3', {}, 'Runs since each server started'), totalsTable(functions),
    command('tidelock recipe stats'), command('tidelock recipe log')];
});
