import { get, type BackendTraffic } from '../api';
import { overrideButtons } from '../overrides';
import { active, serverKey, serverLink, choice, downtime, filter, heading, nothing, actionColumn, pager, pageSize, roleAndLag, serverStateAndAge, serviceKey, serviceLink, table, trafficColumns, why, windowChoice, type Column } from '../parts';
import { text, count } from '../format';
import { h, type Child } from '../dom';
import { link } from '../place';
import { redraw, type View } from '../shell';

const states: [string, string][] = [
  ['', 'all'],
  ['down,ejected,failing,draining,unused,unknown', 'not up'],
  ['down', 'down'],
  ['ejected', 'ejected'],
  ['failing', 'failing'],
  ['draining', 'draining'],
  ['standby', 'standby or other role'],
  ['unused', 'weight 0'],
  ['unknown', 'not checked yet'],
];

function roleAndReason(b: BackendTraffic): Child {
  return b.role ? [roleAndLag(b), h('div', null, h('small', null, why(b)))] : why(b);
}

function serviceTitle(b: BackendTraffic, previous: BackendTraffic | undefined): Child {
  return (!previous || serviceKey(previous) !== serviceKey(b)) && serviceLink(b);
}

export function serverColumns(rows: BackendTraffic[], withService = false): Column<BackendTraffic>[] {
  return [
    { title: 'State', cell: serverStateAndAge, sort: 'worst' },
    { title: 'Server', cell: serverLink, kind: 'name', sort: 'name' },
    ...(withService ? [{ title: 'Service', cell: serviceLink, kind: 'name' as const }] : []),
    { title: rows.some((b) => b.role) ? 'Role and reason' : 'Reason', cell: roleAndReason, kind: 'text' },
    { title: 'Active', cell: (b) => active(b.active, b.max), kind: 'number', sort: 'active' },
    { title: 'Peak', cell: (b) => count(b.peak ?? 0), kind: 'number' },
    { title: 'Total', cell: (b) => count(b.connections ?? 0), kind: 'number' },
    { title: 'Downtime', cell: downtime, kind: 'number' },
    ...trafficColumns<BackendTraffic>().filter((c) => c.title !== 'p50'),
    { title: 'Weight', cell: (b) => count(b.weight), kind: 'number' },
  ];
}

export const servers: View = async (place) => {
  const { q = '', state = '', sort = 'name', service = '', protocol = '', page = '1' } = place.query;
  const list = await get<BackendTraffic[]>('traffic/backends', { q, state, sort, service, protocol, page, per_page: pageSize });
  const grouped = sort === 'name';
  return () => [
    heading('Servers', filter(place, 'q', 'Search'), choice(place, 'state', 'State', states), windowChoice(redraw)),
    service && h('p', { key: 'service' }, 'Servers of service ', text(service), ` (${protocol || 'any protocol'}). `, h('a', { href: link(['servers']) }, 'Show all')),
    list.total === 0
      ? nothing(q || state || service ? 'No server matches.' : 'The configuration has no servers.')
      : table('Servers', [...serverColumns(list.data, !grouped), ...actionColumn<BackendTraffic>(overrideButtons)], list.data, serverKey, place, grouped ? { above: serviceTitle } : {}),
    pager(place, list.total),
  ];
};
