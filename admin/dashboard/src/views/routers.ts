import { get, type Router, type ServiceTraffic } from '../api';
import { h, type Child } from '../dom';
import { count, text } from '../format';
import { banner, choice, facts, figures, filter, heading, mark, matches, nothing, pageOf, pager, protocols, section, serviceLink, table, tags, why } from '../parts';
import { link } from '../place';
import type { View } from '../shell';
import { fetchConfig, fetchProblems, fetchServiceTraffic, fetchTopology, isBlocked, keyOf, providerOf, routeOf, servicesBelow, targetOf, type Topology } from '../topology';
import { fetchMap } from './map';
import { fetchMiddlewares, middlewareLink, middlewareTable } from './middlewares';

type Traffic = Map<string, ServiceTraffic>;

/** The most services whose state is fetched for a list of routers. */
const maxServices = 250;

export function routerLink(r: Router): Child {
  return [h('a', { href: link(['router', r.protocol, r.name]) }, text(r.name, 60)), ' ', h('small', null, r.protocol)];
}

/** The traffic of the services that these routers lead to. */
export function fetchRouterTraffic(t: Topology, list: Router[]): Promise<Traffic> {
  const services = new Set([...list.flatMap((r) => t.services.get(targetOf(r)) ?? []), ...list.flatMap((r) => [...servicesBelow(t, targetOf(r))])]);
  return fetchServiceTraffic([...services].slice(0, maxServices));
}

/** A router has the state of its service, unless it is blocked. */
function stateOf(r: Router, traffic: Traffic): string {
  return isBlocked(r) ? 'blocked' : (traffic.get(targetOf(r))?.state ?? 'ok');
}

const rule = (r: Router, longest: number) => (r.rule ? h('code', null, text(r.rule, longest)) : 'all traffic');
const entrypoints = (r: Router) => tags((r.entrypoints ?? []).map((name) => h('a', { href: link(['map', 'entrypoint', name]) }, text(name, 40))));

export function routerTable(list: Router[], traffic: Traffic): Child {
  return table<Router>(
    'Routers',
    [
      { title: 'State', cell: (r) => mark(stateOf(r, traffic)) },
      { title: 'Router', cell: routerLink, kind: 'name' },
      { title: 'Rule', cell: (r) => rule(r, 200), kind: 'text' },
      { title: 'Entrypoints', cell: entrypoints, kind: 'name' },
      { title: 'TLS', cell: (r) => r.tls },
      { title: 'Middlewares', cell: (r) => tags((r.middlewares ?? []).map((name) => middlewareLink({ name, protocol: r.protocol }))), kind: 'name' },
      { title: 'Service', cell: (r) => !isBlocked(r) && r.service && h('a', { href: link(['service', r.protocol, r.service]) }, text(r.service, 40)), kind: 'name' },
      { title: 'Provider', cell: (r) => text(providerOf(r.name), 40) },
      { title: 'Priority', cell: (r) => count(r.priority), kind: 'number' },
    ],
    list,
    keyOf,
  );
}

export const routers: View = async (place) => {
  const t = await fetchTopology();
  const { protocol } = place.query;
  const found = t.routers.filter((r) => (!protocol || r.protocol === protocol) && matches(place, r.name, r.rule, r.service, ...(r.entrypoints ?? []), ...(r.middlewares ?? [])));
  const hasProblem = await fetchProblems();
  const troubled = new Set(found.filter((r) => hasProblem(routeOf(t, r))));
  found.sort((a, b) => Number(troubled.has(b)) - Number(troubled.has(a)) || a.name.localeCompare(b.name));
  const shown = pageOf(place, found);
  const traffic = await fetchRouterTraffic(t, shown);
  return () => [
    heading('Routers', filter(place, 'q', 'Search'), choice(place, 'protocol', 'Protocol', protocols)),
    found.length > 0 ? routerTable(shown, traffic) : nothing(t.routers.length > 0 ? 'No router matches.' : 'The configuration has no routers.'),
    pager(place, found.length),
  ];
};

export const router: View = async (place) => {
  const [, protocol = '', name = ''] = place.path;
  const [t, config, all] = await Promise.all([fetchTopology(), fetchConfig(), fetchMiddlewares()]);
  const index = t.routers.findIndex((r) => r.protocol === protocol && r.name === name);
  const r = t.routers[index];
  const title = heading(['Router ', text(name), ' ', h('small', null, text(protocol))]);
  if (!r) return () => [title, nothing('The active configuration has no such router.')];
  const [traffic, drawMap, current] = await Promise.all([
    fetchRouterTraffic(t, [r]),
    fetchMap({ kind: 'router', protocol, name }, place),
    get<Router[]>('routers', { page: index + 1, per_page: 1 }), // for the current counters
  ]);
  const requests = current.data.find((c) => keyOf(c) === keyOf(r))?.http?.requests;
  const tls = config[protocol]?.routers?.[name]?.tls;
  const chain = (r.middlewares ?? []).flatMap((m) => all.get(keyOf({ protocol, name: m })) ?? []);
  const service = traffic.get(targetOf(r));
  return () => [
    title,
    isBlocked(r)
      ? banner('blocked', mark('blocked'), ' The router refuses all traffic because of an error in its configuration. See ', h('a', { href: link(['discovery']) }, 'Discovery'), '.')
      : service && service.state !== 'ok' && banner(service.state, mark(service.state), ' Service ', serviceLink(service), ': ', why(service)),
    facts([
      ['Rule', rule(r, 2000)],
      ['Entrypoints', entrypoints(r)],
      ['TLS', r.tls ?? 'off'],
      ['Certificate resolver', tls?.certResolver && text(tls.certResolver)],
      ['TLS options', tls?.options && text(tls.options)],
      ['Priority', count(r.priority)],
      ['Provider', text(providerOf(name))],
      ['Service', !isBlocked(r) && (serviceLink(r) || 'none; a middleware responds')],
    ]),
    section('Path', drawMap()),
    section('Middlewares, in order', chain.length > 0 ? middlewareTable([...new Set(chain)]) : nothing('The router has no middlewares.')),
    requests && section('Responses since the start', figures(['2xx', '3xx', '4xx', '5xx', 'aborted'].map((status) => [status, count(requests[status])]))),
  ];
};
