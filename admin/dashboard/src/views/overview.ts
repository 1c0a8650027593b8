import { get, maybe, type AllTraffic, type BackendTraffic, type Certificate, type Client, type EntrypointTraffic, type Event, type Member, type Point, type ServiceTraffic, type Status } from '../api';
import { trafficCharts } from '../chart';
import { h, type Child } from '../dom';
import { amount, bytesPerSecond, count, latency, percent, perSecond, plain, text } from '../format';
import { active, serverKey, serverLink, banner, figures, heading, inWindow, levelOf, mark, section, serviceKey, serviceLink, since, table, trafficColumns, trafficFigures, why, windowChoice } from '../parts';
import { link } from '../place';
import { currentStatus, redraw, type View } from '../shell';
import { expiresSoon, expiry } from './certificates';
import { nodeTraffic } from './cluster';
import { clientTable } from './connections';
import { eventTable } from './events';
import { serviceColumns } from './services';

/** Something that needs attention, with a link to its cause. */
interface Problem {
  key: string;
  state: Child;
  what: Child;
  why?: Child;
  since?: string;
  bad: boolean;
}

/** The most services, and the most servers, in the list of problems. */
const most = 8;
/** The most slow servers and busy clients. */
const few = 5;
/** Part of a limit from which on it is a problem. */
const near = 0.8;

function view(path: string, title: string): Child {
  return h('a', { href: link([path]) }, title);
}

function serverStates(b: Status['backends']): string {
  const states = Object.entries({ up: b.up, down: b.down, unchecked: b.unknown, ejected: b.ejected, draining: b.draining });
  return states
    .filter(([, n]) => n > 0)
    .map(([name, n]) => `${count(n)} ${name}`)
    .join(', ');
}

function ofStatus(s: Status): Problem[] {
  const found: Problem[] = [];
  for (const reason of s.notReady ?? []) found.push({ key: reason, state: mark('down', 'not ready'), what: view('configuration', 'weir'), why: text(reason, 300), bad: true });
  const last = s.reloads.last;
  if (!last.ok && last.at)
    found.push({ key: 'reload', state: mark('failed', 'reload rejected'), what: view('configuration', 'Configuration'), why: ['The previous configuration stays active. ', text(last.error, 300)], since: last.at, bad: true });
  const limits: [string, number, number][] = [
    ['Client connections', s.connections.active, s.connections.max],
    ['Connections to HTTP servers', s.connections.httpBackend, s.connections.maxHTTPBackend],
    ['UDP flows', s.flows.active, s.flows.max],
  ];
  for (const [what, n, max] of limits) {
    if (max > 0 && n / max >= near) found.push({ key: what, state: mark('warning', 'near its limit'), what: view('connections', what), why: `${count(n)} of ${count(max)}`, bad: n >= max });
  }
  const failed = s.sources?.outcomes.failed ?? 0;
  if (failed > 0) found.push({ key: 'sources', state: mark('failed'), what: view('discovery', 'Discovery'), why: `${amount(failed, 'source')} failed; the last valid results stay active`, bad: false });
  return [...found, ...ofCluster(s)];
}

function ofCluster(s: Status): Problem[] {
  const c = s.cluster;
  if (!c) return [];
  const list: [string, string, string | undefined][] = [
    ['failed', 'nodes failed', c.members.failed ? amount(c.members.failed, 'node') : undefined],
    ['warning', 'configuration differs', c.configDrift?.join(', ')],
    ['warning', 'hash tables differ', c.tableDrift?.join(', ')],
    ['warning', 'name claimed twice', c.contested?.join(', ')],
  ];
  return list.flatMap(([state, words, why]) => (why ? [{ key: words, state: mark(state, words), what: view('cluster', 'Cluster'), why: text(why, 300), bad: false }] : []));
}

function ofTraffic(services: ServiceTraffic[], backends: BackendTraffic[]): Problem[] {
  return [
    ...services.map((s) => ({ key: serviceKey(s), state: mark(s.state), what: ['Service ', serviceLink(s)], why: why(s), since: s.since, bad: levelOf(s.state) === 'bad' })),
    ...backends.map((b) => ({ key: serverKey(b), state: mark(b.state), what: ['Server ', serverLink(b), ' of ', serviceLink(b)], why: why(b), since: b.since, bad: b.state === 'down' })),
  ];
}

function ofCertificates(list: Certificate[]): Problem[] {
  return list.filter(expiresSoon).map((c) => ({ key: c.fingerprint || c.names.join(), state: expiry(c), what: view('certificates', 'Certificate'), why: text([c.names.join(', '), c.error].filter(Boolean).join(': '), 200), bad: Date.parse(c.notAfter) < Date.now() }));
}

function problemTable(problems: Problem[], moreServices: number, moreServers: number): Child {
  if (problems.length === 0) return banner('ok', mark('ok', 'No problems'));
  problems.sort((a, b) => Number(b.bad) - Number(a.bad));
  return h(
    'section',
    { class: `problems ${problems[0]!.bad ? 'bad' : 'warning'}`, key: 'problems' },
    h('h2', null, amount(problems.length + moreServices + moreServers, 'problem')),
    table(
      'Problems',
      [
        { title: 'State', cell: (p) => [p.state, ' ', since(p.since)] },
        { title: 'Object', cell: (p) => p.what, kind: 'name' },
        { title: 'Reason', cell: (p) => p.why, kind: 'text' },
      ],
      problems,
      (p) => p.key,
    ),
    moreServices > 0 && h('p', { key: 'more services' }, h('a', { href: link(['services']) }, `${amount(moreServices, 'more service')} with problems`)),
    moreServers > 0 && h('p', { key: 'more servers' }, h('a', { href: link(['servers'], { state: 'down,ejected,failing' }) }, `${amount(moreServers, 'more server')} with problems`)),
  );
}

let history: Point[] = [];
let historyAt = 0;

/** The history has a step each 5 s, so not every fetch needs it. */
async function fetchTraffic(): Promise<AllTraffic> {
  const due = Date.now() - historyAt > 4500;
  const { data } = await get<AllTraffic>('traffic', { history: due || undefined });
  if (data.total.history) {
    history = data.total.history;
    historyAt = Date.now();
  }
  return data;
}

let certificates: Certificate[] = [];
let certificatesAt = 0;

/** The certificates that expire next. They need no fetch each time. */
async function fetchCertificates(): Promise<Certificate[]> {
  if (Date.now() - certificatesAt > 60_000) {
    certificates = (await maybe<Certificate[]>('certificates', { page: 1, per_page: 5 }))?.data ?? [];
    certificatesAt = Date.now();
  }
  return certificates;
}

export const overview: View = async () => {
  const s = await currentStatus();
  const [members, traffic, services, troubled, held, backends, slowest, clients, expiring, events] = await Promise.all([
    s.cluster && maybe<Member[]>('members'),
    fetchTraffic(),
    get<ServiceTraffic[]>('traffic/services', { page: 1, per_page: most }),
    get<ServiceTraffic[]>('traffic/services', { state: 'down,panic,queueing,failing', per_page: most }),
    get<ServiceTraffic[]>('traffic/services', { state: 'held', per_page: most }),
    get<BackendTraffic[]>('traffic/backends', { state: 'down,ejected,failing', page: 1, per_page: most }),
    get<BackendTraffic[]>('traffic/backends', { sort: 'latency', page: 1, per_page: few }),
    maybe<Client[]>('traffic/clients', { page: 1, per_page: few }),
    fetchCertificates(),
    maybe<Event[]>('events', { page: 1, per_page: 8 }),
  ]);
  const { total, entrypoints } = traffic;
  const slow = slowest.data.filter((b) => b.last1m.p99 !== undefined);
  return () => {
    const t = inWindow(total);
    const problems = [...ofStatus(s), ...ofTraffic(troubled.data, backends.data), ...ofCertificates(expiring)];
    return [
      heading(['Overview', s.cluster && h('small', null, ' node ', text(s.cluster.node))], windowChoice(redraw)),
      problemTable(problems, troubled.total - troubled.data.length, backends.total - backends.data.length),
      held.data.map((v) => h('p', { class: 'banner notice', key: `held ${serviceKey(v)}` }, mark('held'), ' Service ', serviceLink(v), ': ', why(v))),
      figures([
        ...trafficFigures(t.requests || !t.connections ? 'http' : 'tcp', t),
        ['Open connections', count(total.active), total.max > 0 && `limit ${count(total.max)}`],
        ['Servers', count(s.backends.total), serverStates(s.backends)],
      ]),
      trafficCharts(history),
      s.oldProcesses?.map((p) => h('p', { class: 'note' }, `The previous process ${p.pid} (version ${plain(p.version)}) still serves ${amount(p.connections, 'connection')}.`)),
      members && nodeTraffic(members.data),
      section(
        services.total > most ? `Services, the first ${most} of ${count(services.total)}` : 'Services',
        table('Services', serviceColumns(), services.data, serviceKey),
        services.total > most && h('p', null, view('services', 'All services')),
      ),
      slow.length > 0 &&
        section(
          'Slowest servers, last minute',
          table<BackendTraffic>(
            'Slowest servers',
            [
              { title: 'Server', cell: serverLink, kind: 'name' },
              { title: 'Service', cell: serviceLink, kind: 'name' },
              { title: 'Errors', cell: (b) => percent(b.last1m.errorShare), kind: 'number' },
              { title: 'p50', cell: (b) => latency(b.last1m.p50), kind: 'number' },
              { title: 'p99', cell: (b) => latency(b.last1m.p99), kind: 'number' },
            ],
            slow,
            serverKey,
          ),
        ),
      clients && clients.data.length > 0 && section('Busiest clients, last minute', clientTable(clients.data, (c) => link(['connections'], { client: c.client }))),
      section(
        'Entrypoints',
        table<EntrypointTraffic>(
          'Entrypoints',
          [
            { title: 'Entrypoint', cell: (e) => h('a', { href: link(['map', 'entrypoint', e.name]) }, text(e.name, 40)), kind: 'name' },
            { title: 'Address', cell: (e) => [plain(e.address), ' ', h('small', null, e.protocol)], kind: 'name' },
            { title: 'Active', cell: (e) => active(e.active, e.max), kind: 'number' },
            { title: 'New connections', cell: (e) => perSecond(inWindow(e).connections), kind: 'number' },
            { title: 'Requests', cell: (e) => perSecond(inWindow(e).requests), kind: 'number' },
            ...trafficColumns<EntrypointTraffic>().slice(1),
            { title: 'In', cell: (e) => bytesPerSecond(inWindow(e).bytesIn), kind: 'number' },
            { title: 'Out', cell: (e) => bytesPerSecond(inWindow(e).bytesOut), kind: 'number' },
          ],
          entrypoints,
          (e) => e.name,
        ),
      ),
      events && events.data.length > 0 && section('Recent events', eventTable(events.data), h('p', null, view('events', 'All events'))),
    ];
  };
};
