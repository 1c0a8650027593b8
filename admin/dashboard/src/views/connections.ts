import { get, maybe, post, Refused, type Answer, type Client, type Connection } from '../api';
import { ask } from '../dialog';
import { h, type Child } from '../dom';
import { amount, bytes, bytesPerSecond, count, duration, none, perSecond, plain, text } from '../format';
import { serverLink, choice, filter, heading, nothing, actionColumn, pager, pageSize, section, serviceLink, table } from '../parts';
import { change, link, type Place } from '../place';
import { person, refresh, type View } from '../shell';

/** Bytes and age of the connections at the last fetch, to know their speed. */
let before = new Map<string, { bytes: number; seconds: number }>();
let speeds = new Map<string, number>();

function measure(list: Connection[]): void {
  const at = new Map(list.map((c) => [c.id, { bytes: c.bytesIn + c.bytesOut, seconds: c.seconds }]));
  const next = new Map<string, number>();
  for (const [id, { bytes, seconds }] of at) {
    const old = before.get(id);
    if (!old) continue;
    if (seconds - old.seconds > 1.5) {
      next.set(id, (bytes - old.bytes) / (seconds - old.seconds));
      continue;
    }
    at.set(id, old); // too short a time to measure
    if (speeds.has(id)) next.set(id, speeds.get(id)!);
  }
  before = at;
  speeds = next;
}

/** The bytes of an HTTP connection are counted by its requests. */
function counted(c: Connection): boolean {
  return c.protocol !== 'http' || c.kind === 'request';
}

/** What the client asked for: a request, or a server name. */
function requested(c: Connection): Child {
  if (c.path) return text([c.method, `${c.host ?? ''}${c.path}`].join(' '));
  return (c.serverName || c.host) && text(c.serverName || c.host);
}

function closeButton(body: Record<string, unknown>, what: string, title = 'Close…'): Child {
  if (person().role !== 'full') return false;
  const question = {
    title: 'Close',
    text: h('p', null, 'Close ', text(what), '? Clients see that as an aborted connection.'),
    action: 'Close',
    run: async () => {
      const { data } = await post<{ closed: number }>('connections/close', { ...body, by: person().name || undefined });
      return `${amount(data.closed, 'connection')} closed.`;
    },
  };
  return h('button', { type: 'button', 'aria-label': `Close ${what}`, onclick: () => ask(question, refresh) }, title);
}

function conditions(place: Place): Record<string, string> {
  const { kind = '', client = '', service = '', protocol = '', backend = '', entrypoint = '' } = place.query;
  return Object.fromEntries(Object.entries({ kind, client, service, protocol, backend, entrypoint }).filter(([, v]) => v));
}

/** The busiest clients, with links to their connections. */
export function clientTable(clients: Client[], to: (c: Client) => string): Child {
  return table<Client>(
    'Busiest clients',
    [
      { title: 'Client', cell: (c) => h('a', { href: to(c) }, text(c.client)), kind: 'name' },
      { title: 'Active', cell: (c) => count(c.active), kind: 'number' },
      { title: 'New connections', cell: (c) => perSecond(c.connections), kind: 'number' },
      { title: 'From client', cell: (c) => bytesPerSecond(c.bytesIn), kind: 'number' },
      { title: 'To client', cell: (c) => bytesPerSecond(c.bytesOut), kind: 'number' },
    ],
    clients,
    (c) => c.client,
  );
}

export const connections: View = async (place) => {
  const { sort = '', page = '1' } = place.query;
  const only = conditions(place);
  let refused = '';
  const [list, clients] = await Promise.all([
    get<Connection[]>('connections', { ...only, sort, page, per_page: pageSize }).catch((e): Answer<Connection[]> => {
      if (!(e instanceof Refused) || e.status !== 400) throw e;
      refused = e.message; // the address is not complete yet
      return { data: [], total: 0 };
    }),
    maybe<Client[]>('traffic/clients', { page: 1, per_page: 10 }),
  ]);
  measure(list.data);
  const named = Object.entries(only).map(([k, v]) => `${k === 'backend' ? 'server' : k} ${v}`);
  return () => [
    heading(
      'Connections',
      filter(place, 'client', 'Client or network'),
      choice(place, 'kind', 'Kind', [['', 'all'], ['connection', 'connections'], ['flow', 'UDP flows'], ['request', 'HTTP requests']]),
      choice(place, 'sort', 'Sort by', [['', 'most bytes'], ['age', 'oldest']]),
    ),
    h(
      'p',
      { key: 'count' },
      named.length ? ['Matching ', text(named.join(', '), 300), ': ', h('strong', null, count(list.total)), '. ', h('a', { href: link(['connections']) }, 'Show all'), ' '] : [h('strong', null, count(list.total)), ' open.'],
      named.length > 0 && list.total > 0 && closeButton(only, `all ${count(list.total)} connections with ${named.join(', ')}`, `Close all ${count(list.total)}…`),
    ),
    list.data.length === 0
      ? nothing(refused ? plain(refused) : 'No open connection matches.')
      : table(
          'Connections',
          [
            { title: 'Client', cell: (c) => h('span', { class: 'unbroken' }, text(c.client)), kind: 'name' },
            { title: 'Age', cell: (c) => duration(c.seconds), kind: 'number' },
            { title: 'Speed', cell: (c) => (counted(c) ? bytesPerSecond(speeds.get(c.id)) : none), kind: 'number' },
            { title: 'In', cell: (c) => (counted(c) ? bytes(c.bytesIn) : none), kind: 'number' },
            { title: 'Out', cell: (c) => (counted(c) ? bytes(c.bytesOut) : none), kind: 'number' },
            { title: 'State', cell: (c) => [text(c.state), ' ', h('small', null, c.kind)], kind: 'name' },
            { title: 'Entrypoint', cell: (c) => text(c.entrypoint, 40), kind: 'name' },
            { title: 'Request or SNI', cell: requested, kind: 'text' },
            { title: 'Service', cell: serviceLink, kind: 'name' },
            { title: 'Server', cell: (c) => serverLink({ ...c, address: c.backend, name: c.backendName }), kind: 'name' },
            ...actionColumn<Connection>((c) => closeButton({ ids: [c.id] }, `the ${c.kind} of ${c.client}`)),
          ],
          list.data,
          (c) => c.id,
        ),
    pager(place, Math.min(list.total, 1000)),
    clients &&
      clients.data.length > 0 &&
      section(
        'Busiest clients, last minute',
        clientTable(clients.data, (c) => change(place, { client: c.client })),
      ),
  ];
};
