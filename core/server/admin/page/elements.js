// elements.js -- builds and updates the page's elements. The scripts of this directory are joined in the order of their names.

/** @typedef {Node | string | number | unknown[]} Content  Arrays hold more content. */
/** @typedef {Record<string, any>} Json */

/**
 * Names, paths and values are untrusted, so only this function adds them to the page, as text.
 * @type {(name: string, attributes: Json, ...children: Content[]) => Element}
 */
function el(name, attributes, ...children) {
  const node = name === 'svg' || name === 'path' ? document.createElementNS('http://www.w3.org/2000/svg', name) : document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) {
    if (key.startsWith('on')) Object.assign(node, { [key]: value }); else if (value !== false) node.setAttribute(key, value);
  }
  for (const child of /** @type {any[]} */ (children).flat(Infinity)) node.append(child instanceof Node ? child : String(child));
  return node;
}

/**
 * Gives `parent` this content, and keeps the nodes that are there already. A refresh therefore
 * disturbs neither the focus, nor a selection, nor what the user types.
 * @type {(parent: Element, ...content: Content[]) => void}
 */
function update(parent, ...content) {
  updateChildren(parent, el('div', {}, content));
}

/** @type {(old: Element, fresh: Element) => void} */
function updateChildren(old, fresh) {
  const have = [...old.childNodes], want = [...fresh.childNodes];
  for (const extra of have.slice(want.length)) extra.remove();
  want.forEach((node, i) => {
    if (!have[i]) old.append(node);
    else if (have[i].nodeName !== node.nodeName) have[i].replaceWith(node);
    else if (node instanceof Element) updateElement(/** @type {HTMLElement} */ (have[i]), /** @type {HTMLElement} */ (node));
    else if (have[i].nodeValue !== node.nodeValue) have[i].nodeValue = node.nodeValue;
  });
}

/** @type {(old: HTMLElement, fresh: HTMLElement) => void} */
function updateElement(old, fresh) {
  for (const name of old.getAttributeNames()) if (!fresh.hasAttribute(name)) old.removeAttribute(name);
  for (const { name, value } of fresh.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  old.onclick = fresh.onclick;
  old.onsubmit = fresh.onsubmit;
  updateChildren(old, fresh);
}

/** @type {(id: string) => HTMLInputElement} */
const byId = id => /** @type {HTMLInputElement} */ (document.getElementById(id));
/** @type {(...words: Content[]) => Element} */
const note = (...words) => el('p', { class: 'soft' }, words);
/** @type {(value: Content, name: string) => Element} */
const tile = (value, name) => el('div', { class: 'tile' }, el('b', {}, value), el('small', {}, name));
/** @type {(title: Content, ...children: Content[]) => Element} */
const card = (title, ...children) => el('section', { class: 'card' }, el('h2', {}, title), children);
/** One of the server's messages, as a sentence. @type {(words: string) => Content} */
const sentence = words => (words[0].toUpperCase() + words.slice(1) + '.').split('`').map((part, i) => i % 2 ? el('code', {}, part) : part);
/** @type {(path: string, label?: string) => Content} */
const nodeLink = (path, label = path) => path[0] === '/' ? el('a', { href: '#tree=' + encodeURIComponent(path) }, label.replace(/^ +| +$/g, run => '␣'.repeat(run.length))) : label;

/**
 * The page changes nothing in the cluster. It only shows commands that the user can copy.
 * Browsers offer no clipboard to a plain HTTP page of another machine.
 * @type {(line: string) => Element}
 */
function command(line) {
  /** @type {(event: Event) => Promise<void>} */
  const copy = ({ target }) => navigator.clipboard.writeText(line).then(() => update(/** @type {Element} */ (target), 'copied'));
  return el('div', { class: 'command' }, el('code', {}, line), navigator.clipboard ? el('button', { onclick: copy }, 'copy') : '');
}

/**
 * A head that starts with # is that of a number, and one with / that of a long text.
 * @type {(heads: string[], rows: Content[][], empty: string) => Element}
 */
function table(heads, rows, empty) {
  if (!rows.length) return note(empty);
  const labels = heads.map(h => h.replace(/^[#/]/, '')), classes = heads.map(h => h[0] === '#' ? 'n' : h[0] === '/' ? 'p' : '');
  return el('table', {}, el('tr', {}, labels.map((label, i) => el('th', { class: classes[i] }, label))),
    rows.map(row => el('tr', {}, row.map((cell, i) => el('td', { class: classes[i], 'data-label': labels[i] }, el('div', {}, cell))))));
}
