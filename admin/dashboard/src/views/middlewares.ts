import type { Router } from '../api';
import { h, type Child } from '../dom';
import { count, text } from '../format';
import { choice, facts, filter, heading, mark, matches, nothing, pageOf, pager, protocols, section, table, tags } from '../parts';
import { link } from '../place';
import { perGeneration, type View } from '../shell';
import { fetchConfig, fetchTopology, keyOf, providerOf } from '../topology';
import { configTree } from './configuration';
import { fetchRouterTraffic, routerTable } from './routers';

interface Middleware {
  name: string;
  protocol: string;
  /** By the middleware's type; undefined unless a file defines the middleware. */
  settings?: Record<string, unknown>;
  /** The middlewares of a chain. */
  members: Middleware[];
  /** The chains that contain the middleware. */
  chains: Middleware[];
  routers: Set<Router>;
}

/** The middlewares that a file defines or that an active router uses, by keyOf. */
export const fetchMiddlewares = perGeneration(async () => {
  const [t, config] = await Promise.all([fetchTopology(), fetchConfig()]);
  const all = new Map<string, Middleware>();
  const named = (protocol: string, reference: string): Middleware => {
    const name = reference.replace(/@file$/, '');
    const key = keyOf({ protocol, name });
    if (!all.has(key)) all.set(key, { name, protocol, members: [], chains: [], routers: new Set() });
    return all.get(key)!;
  };
  for (const protocol of ['http', 'tcp', 'udp']) {
    for (const [name, settings] of Object.entries(config[protocol]?.middlewares ?? {})) {
      const m = named(protocol, name);
      m.settings = settings;
      m.members = (settings.chain as { middlewares?: string[] } | undefined)?.middlewares?.map((member) => named(protocol, member)) ?? [];
      for (const member of new Set(m.members)) member.chains.push(m);
    }
  }
  const use = (m: Middleware, r: Router) => {
    if (m.routers.has(r)) return;
    m.routers.add(r);
    for (const member of m.members) use(member, r);
  };
  // An active router lists the members of a chain. Only its configuration names the chain itself.
  for (const r of t.routers) {
    for (const name of [...(r.middlewares ?? []), ...(config[r.protocol]?.routers?.[r.name]?.middlewares ?? [])]) use(named(r.protocol, name), r);
  }
  return all;
});

export function middlewareLink(m: { name: string; protocol: string }): Child {
  return h('a', { href: link(['middleware', m.protocol, m.name]) }, text(m.name, 60));
}

function typeOf(m: Middleware): string {
  return Object.keys(m.settings ?? {}).join(', ');
}

function users(m: Middleware): Child {
  if (m.routers.size === 0) return mark('unused', 'no router');
  const some = [...m.routers].slice(0, 6).map((r) => h('a', { href: link(['router', r.protocol, r.name]) }, text(r.name, 40)));
  return [tags(some), m.routers.size > some.length && ` and ${count(m.routers.size - some.length)} more`];
}

export function middlewareTable(list: Middleware[]): Child {
  return table<Middleware>(
    'Middlewares',
    [
      { title: 'Middleware', cell: (m) => [middlewareLink(m), ' ', h('small', null, m.protocol)], kind: 'name' },
      { title: 'Type', cell: (m) => [text(typeOf(m)), ' ', tags(m.members.map(middlewareLink))], kind: 'name' },
      { title: 'Provider', cell: (m) => text(providerOf(m.name), 40) },
      { title: 'Used by', cell: users, kind: 'text' },
    ],
    list,
    keyOf,
  );
}

export const middlewares: View = async (place) => {
  const all = [...(await fetchMiddlewares()).values()];
  const { protocol } = place.query;
  const found = all.filter((m) => (!protocol || m.protocol === protocol) && matches(place, m.name, typeOf(m))).sort((a, b) => a.name.localeCompare(b.name));
  return () => [
    heading('Middlewares', filter(place, 'q', 'Search'), choice(place, 'protocol', 'Protocol', protocols)),
    found.length > 0 ? middlewareTable(pageOf(place, found)) : nothing(all.length > 0 ? 'No middleware matches.' : 'The configuration has no middlewares.'),
    pager(place, found.length),
    found.some((m) => !m.settings) && h('p', { class: 'note' }, 'A middleware from a provider is listed only if a router uses it, and without its type.'),
  ];
};

export const middleware: View = async (place) => {
  const [, protocol = '', name = ''] = place.path;
  const m = (await fetchMiddlewares()).get(keyOf({ protocol, name }));
  const title = heading(['Middleware ', text(name), ' ', h('small', null, text(protocol))]);
  if (!m) return () => [title, nothing('The active configuration has no such middleware.')];
  const shown = pageOf(place, [...m.routers]);
  const traffic = await fetchRouterTraffic(await fetchTopology(), shown);
  return () => [
    title,
    facts([
      ['Type', m.settings && text(typeOf(m))],
      ['Provider', text(providerOf(name))],
      ['Members', tags(m.members.map(middlewareLink))],
      ['Part of chains', tags(m.chains.map(middlewareLink))],
    ]),
    section('Settings', m.settings ? configTree(m.settings, keyOf(m), true) : nothing('Settings are available only for middlewares from configuration files.')),
    section('Used by', shown.length > 0 ? routerTable(shown, traffic) : nothing('No router uses this middleware.'), pager(place, m.routers.size)),
  ];
};
