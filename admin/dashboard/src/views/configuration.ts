import { h, type Child, type Item } from '../dom';
import { amount, count, plain, text } from '../format';
import { banner, facts, filter, heading, mark, nothing, since } from '../parts';
import { currentStatus, redraw, type View } from '../shell';
import { fetchConfig } from '../topology';

/** The most entries that one section shows. */
const maxEntries = 200;
/** The results of a search are expanded if they have at most this many characters. */
const maxExpanded = 20_000;

/** The sections that the user has opened or closed, by path. */
const toggled = new Map<string, boolean>();

function isSection(value: unknown): value is object {
  if (Array.isArray(value)) return value.some((v) => typeof v === 'object');
  return typeof value === 'object' && value !== null && Object.keys(value).length > 0;
}

/** A value that fits on one line, as in YAML. */
function inline(value: unknown): Child {
  if (Array.isArray(value)) return ['[', value.map((v, i) => [i > 0 && ', ', inline(v)]), ']'];
  const bare = typeof value === 'string' && /^[\w/.][\w/. -]*$/.test(value) && !/^([\d.]+|true|false|null|yes|no|on|off|y|n)$/i.test(value);
  return h('span', { class: typeof value === 'string' ? 'string' : 'literal' }, plain(bare ? value : JSON.stringify(value)));
}

function entries(section: object, path: string, expanded: boolean): Child {
  const all: [string, unknown][] = Object.entries(section);
  const lines = all.slice(0, maxEntries).map(([key, value]) => {
    const name = h('span', { class: 'property' }, Array.isArray(section) ? '-' : `${plain(key)}:`);
    if (!isSection(value)) return h('div', { key }, name, ' ', inline(value));
    if (Array.isArray(section)) return h('div', { key, class: 'item' }, name, h('div', null, entries(value, `${path}\n${key}`, expanded)));
    const id = `${path}\n${key}`;
    const keys = Object.keys(value);
    const open = toggled.get(id) ?? (expanded || (all.length === 1 && path.includes('\n')));
    const toggle = (event: Event) => {
      event.preventDefault();
      toggled.set(id, !open);
      redraw();
    };
    const preview = Array.isArray(value) ? amount(keys.length, 'item') : plain(keys.slice(0, 6).join(', ')) + (keys.length > 6 ? ` and ${count(keys.length - 6)} more` : '');
    return h('details', { key, open }, h('summary', { onclick: toggle }, name, ' ', !open && h('small', null, preview)), open && entries(value, id, expanded));
  });
  return [lines, all.length > maxEntries && h('small', null, `${count(all.length - maxEntries)} more; use the search to find them`)];
}

/** A part of the configuration, with sections that open and close. name identifies it among all such trees. */
export function configTree(section: object, name: string, expanded: boolean): Item {
  return h('div', { class: 'card configuration', key: 'tree' }, entries(section, name, expanded));
}

/** The parts of a value whose key or text contains q, or undefined if there are none. */
function search(value: unknown, q: string): unknown {
  if (!isSection(value)) return JSON.stringify(value).toLowerCase().includes(q) ? value : undefined;
  const list = Array.isArray(value);
  const found = Object.entries(value)
    .map(([key, v]: [string, unknown]): [string, unknown] => [key, !list && key.toLowerCase().includes(q) ? v : search(v, q)])
    .filter(([, v]) => v !== undefined);
  if (found.length === 0) return undefined;
  return list ? found.map(([, v]) => v) : Object.fromEntries(found);
}

export const configuration: View = async (place) => {
  const [status, config] = await Promise.all([currentStatus(), fetchConfig()]);
  const q = (place.query.q ?? '').toLowerCase();
  const found = q ? search(config, q) : config;
  const expanded = !!q && JSON.stringify(found ?? null).length <= maxExpanded;
  const last = status.reloads.last;
  return () => [
    heading('Configuration', filter(place, 'q', 'Search')),
    !last.ok && banner('failed', mark('failed', 'Reload rejected'), ' ', since(last.at), ' ago. The previous configuration stays active. ', h('code', null, text(last.error, 4000))),
    facts([
      ['Generation', count(status.generation)],
      ['Hash', h('code', { title: status.configHash }, status.configHash.slice(0, 12))],
      ['Reloads', `${count(status.reloads.succeeded)} succeeded, ${count(status.reloads.failed)} rejected`],
    ]),
    isSection(found) ? configTree(found, `search ${q}`, expanded) : nothing('No key or value matches.'),
    h('p', { class: 'note' }, 'This is the active configuration from the files, with all defaults. Secrets are hidden.'),
  ];
};
