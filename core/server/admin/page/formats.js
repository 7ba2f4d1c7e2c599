// formats.js -- numbers, times and names as text. An unknown value is a dash, never a zero.

const UNKNOWN = '–';
/** @type {(value?: string | {base64: string}) => string} */
const text = value => !value ? UNKNOWN : typeof value === 'string' ? value : 'base64:' + value.base64;
/** @type {(n?: number) => string} */
const count = n => n === undefined ? UNKNOWN : Math.round(n).toLocaleString('en');
/** A word for a shell. @type {(value: string) => string} */
const quoted = value => /^[\w/.:@%+-]+$/.test(value) ? value : "'" + value.replaceAll("'", "'\\''") + "'";

/** @type {(n?: number) => string} */
function bytes(n) {
  if (n === undefined) return UNKNOWN;
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  let i = 0;
  for (; n >= 1024 && i < 4; i++) n /= 1024;
  return (i && n < 10 ? n.toFixed(1) : Math.round(n)) + ' ' + units[i];
}

/** @type {(ms: number) => string} */
function duration(ms) {
  const s = Math.max(0, Math.round(ms / 1000));
  if (s < 120) return s + ' s';
  if (s < 7200) return Math.round(s / 60) + ' min';
  return s < 172800 ? Math.round(s / 3600) + ' h' : Math.round(s / 86400) + ' d';
}

/** The time since `ms`, by the clock of the server that responded. @type {(response: Json, ms?: number) => string} */
const since = (response, ms) => ms ? duration(response.now_ms - ms) : UNKNOWN;
/** @type {(response: Json, ms?: number) => string} */
const ago = (response, ms) => ms ? since(response, ms) + ' ago' : UNKNOWN;
/** The date and time of day in the browser's zone, above the age. @type {(response: Json, ms?: number) => Content} */
const moment = (response, ms) => ms ? [new Date(ms).toLocaleString('sv', {
  year: 'numeric', month: '2-digit', day: '2-digit', hour: '2-digit', minute: '2-digit', second: '2-digit', timeZoneName: 'short'
}), el('small', {}, ago(response, ms))] : UNKNOWN;
