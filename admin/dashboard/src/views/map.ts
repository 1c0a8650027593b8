import { get, type BackendTraffic, type Router, type Service, type ServiceTraffic } from '../api';
import { h, type Child, type Item } from '../dom';
import { amount, count, none, text } from '../format';
import { orderButtons } from '../overrides';
import { backendKey, facts, filter, heading, late, mark, nothing, rate, serviceKey, stateAndAge } from '../parts';
import { link } from '../place';
import { generation, type View } from '../shell';
import { fetchTopology, keyOf, related, type Selected, type Topology } from '../topology';

/** The most objects in a column, and the most services whose backends are fetched. */
const most = 100;
const mostServices = 6;

let topology: Topology = { entrypoints: [], routers: [], services: [] };
let of: number | undefined;

interface Entry {
  key: string;
  to: string;
  title: Child;
  details?: Child;
}

function column(title: string, total: number, entries: Entry[], current: string): Item {
  return h(
    'section',
    { key: title },
    h('h2', null, title, ' ', h('small', null, count(total))),
    h(
      'ul',
      null,
      entries.map((e) => h('li', { key: e.key }, h('a', { href: e.to, 'aria-current': e.key === current && 'true' }, e.title, e.details && h('small', null, e.details)))),
    ),
    total === 0 && nothing('None.'),
    total > entries.length && nothing(`${count(total - entries.length)} more: choose something, or use Find.`),
  );
}

function routerFacts(r: Router): Child {
  return facts([
    ['Rule', r.rule ? h('code', null, text(r.rule, 2000)) : 'everything'],
    ['Priority', count(r.priority)],
    ['TLS', r.tls || 'none'],
    ['Middlewares', r.middlewares?.length ? text(r.middlewares.join(', '), 500) : none],
    ['Service', r.service ? text(r.service) : 'none: a middleware answers'],
  ]);
}

function serviceFacts(s: Service, t: ServiceTraffic | undefined): Child {
  const backends = link(['backends'], { service: s.name, protocol: s.protocol });
  return [
    facts([
      ['State', t && [stateAndAge(t), t.reason && [' ', text(t.reason, 500)]]],
      ['Kind', s.strategy ? `${s.kind}, ${s.strategy}` : s.kind],
      ['Backends in use', t && t.backends > 0 && h('a', { href: backends }, `${count(t.inUse)} of ${count(t.backends)}`)],
      ['Rate', t && rate(s.protocol, late(t))],
    ]),
    t && t.backends > 0 && orderButtons({ service: s.name, protocol: s.protocol, state: t.state, active: t.active }),
  ];
}

/** The backends of these services, worst first; undefined if that is too much. */
async function backendsOf(services: Service[], all: boolean): Promise<{ data: BackendTraffic[]; total: number } | undefined> {
  if (all) return get<BackendTraffic[]>('traffic/backends', { page: 1, per_page: most });
  const pools = services.filter((s) => s.kind === 'loadBalancer');
  if (pools.length > mostServices) return undefined;
  const lists = await Promise.all(pools.map((s) => get<BackendTraffic[]>('traffic/backends', { service: s.name, protocol: s.protocol, page: 1, per_page: most })));
  return { data: lists.flatMap((l) => l.data).slice(0, most), total: lists.reduce((sum, l) => sum + l.total, 0) };
}

export const map: View = async (place) => {
  if (of === undefined || of !== generation()) {
    topology = await fetchTopology();
    of = generation();
  }
  const [, kind = '', first = '', second = ''] = place.path;
  const selected: Selected = kind === 'entrypoint' ? { kind, protocol: '', name: first } : { kind, protocol: first, name: second };
  const scope = related(topology, selected);
  const q = (place.query.q ?? '').toLowerCase();
  const match = (...texts: string[]) => !q || texts.some((t) => t.toLowerCase().includes(q));
  const [states, backends] = await Promise.all([get<ServiceTraffic[]>('traffic/services', { page: 1, per_page: 200 }), backendsOf(scope.services, !kind)]);

  const stateOf = new Map(states.data.map((s) => [serviceKey(s), s]));
  const position = new Map(states.data.map((s, i) => [serviceKey(s), i]));
  const routers = scope.routers.filter((r) => match(r.name, r.rule, r.service));
  const services = scope.services.filter((s) => match(s.name));
  services.sort((a, b) => (position.get(keyOf(a)) ?? Infinity) - (position.get(keyOf(b)) ?? Infinity) || 0);

  const key = keyOf(selected);
  const router = kind === 'router' && topology.routers.find((r) => keyOf(r) === key);
  const service = kind === 'service' && topology.services.find((s) => keyOf(s) === key);
  const missing = (kind === 'router' && !router) || (kind === 'service' && !service);
  return () => [
    heading(kind ? [`${kind[0]!.toUpperCase()}${kind.slice(1)} `, text(selected.name), ' ', h('small', null, selected.protocol)] : 'Map', filter(place, 'q', 'Find'), kind && h('a', { href: link(['map']) }, 'Show all')),
    missing && nothing(`The configuration has no such ${kind}.`),
    router && routerFacts(router),
    service && serviceFacts(service, stateOf.get(key)),
    h(
      'div',
      { class: 'map', key: 'map' },
      column(
        'Entrypoints',
        scope.entrypoints.length,
        scope.entrypoints.slice(0, most).map((e) => ({ key: keyOf({ protocol: '', name: e.name }), to: link(['map', 'entrypoint', e.name]), title: text(e.name, 60), details: `${e.address} ${e.protocol}` })),
        key,
      ),
      column(
        'Routers',
        routers.length,
        routers.slice(0, most).map((r) => ({ key: keyOf(r), to: link(['map', 'router', r.protocol, r.name]), title: text(r.name, 60), details: r.rule ? text(r.rule, 160) : 'everything' })),
        kind === 'router' ? key : '',
      ),
      column(
        'Services',
        services.length,
        services.slice(0, most).map((s) => ({ key: keyOf(s), to: link(['map', 'service', s.protocol, s.name]), title: [mark(stateOf.get(keyOf(s))?.state ?? 'ok', ''), text(s.name, 60)], details: serviceDetails(s, stateOf.get(keyOf(s))) })),
        kind === 'service' ? key : '',
      ),
      backends
        ? column(
            'Backends',
            backends.total,
            backends.data.map((b) => ({ key: backendKey(b), to: link(['backend', b.protocol, b.service, b.address]), title: [mark(b.state, ''), text(b.address, 60)], details: [b.state, b.reason && [': ', text(b.reason, 100)]] })),
            '',
          )
        : h('section', { key: 'Backends' }, h('h2', null, 'Backends'), nothing('Choose a service to see its backends.')),
    ),
  ];
};

function serviceDetails(s: Service, t: ServiceTraffic | undefined): string {
  const state = t && t.state !== 'ok' ? `${t.state}, ` : '';
  if (s.kind === 'loadBalancer') return t ? `${state}${count(t.inUse)} of ${amount(t.backends, 'backend')} in use, ${s.protocol}` : s.protocol;
  return `${state}${s.kind}, ${s.protocol}`;
}
