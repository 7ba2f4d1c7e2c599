// tab_lock.js -- the view of one lock, which is a part of the Locks tab.

/** @type {(path: string) => Content} */
const lockLink = path => path[0] === '/' ? el('a', { href: '#lock=' + encodeURIComponent(path) }, path) : path;

/** The rows of exactly this lock, also if it is free. @type {(c: Json, path?: string) => Promise<Content>} */
async function lockTab(c, path = '/') {
  return Promise.all([card('Lock ' + path, command('tidelock why ' + quoted(path))),
    cardOf('Holders and waiters', () => holdersAndWaiters({ path })), cardOf('Totals', () => hottestLocks({ path }))]);
}
