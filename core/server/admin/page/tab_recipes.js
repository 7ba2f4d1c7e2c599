// tab_recipes.js -- the Recipes tab.

/** @type {() => Promise<Content>} */
async function recipeFunctions() {
  const r = await api('recipes'), functions = /** @type {Json[]} */ (r.functions).sort((a, b) => b.time_us - a.time_us);
  return [note('These are the runs on the leader, server ' + r.server + ', since its process started.'),
    filteredTable(['function', '#calls', '#errors', '#time', '/last error (up to 160 bytes)'], functions.map(f => [
      [text(f.name), f.rests_until_ms > r.now_ms ? el('span', { class: 'warn' }, ' throttled') : ''], count(f.calls),
      el('span', { class: f.errors ? 'bad' : '' }, count(f.errors)), (f.time_us / 1000).toFixed(1) + ' ms', text(f.last_error)]), 'No function has run there.'),
    command('tidelock recipe stats'), command('tidelock recipe log')];
}

/** @type {() => Promise<Content>} */
const recipesTab = () => cardOf('Recipe functions', recipeFunctions);
