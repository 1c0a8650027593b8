import { get, type BackendTraffic } from '../api';
import { overrideButtons } from '../overrides';
import { active, serverKey, serverLink, choice, filter, heading, nothing, actionColumn, pager, pageSize, roleAndLag, serviceLink, stateAndAge, table, trafficColumns, why, windowChoice, type Column } from '../parts';
import { text, count } from '../format';
import { h } from '../dom';
import { link } from '../place';
import { redraw, type View } from '../shell';

const states: [string, string][] = [
  ['', 'all'],
  ['down,ejected,failing,draining,unused,unknown', 'not up'],
  ['down', 'down'],
  ['ejected', 'ejected'],
  ['failing', 'failing'],
  ['draining', 'draining'],
  ['standby', 'standby'],
  ['unused', 'weight 0'],
  ['unknown', 'not checked yet'],
];

export function serverColumns(rows: BackendTraffic[]): Column<BackendTraffic>[] {
  return [
    { title: 'State', cell: stateAndAge },
    { title: 'Server', cell: serverLink, kind: 'name', sort: 'name' },
    { title: 'Service', cell: serviceLink, kind: 'name' },
    ...(rows.some((b) => b.role) ? [{ title: 'Role', cell: roleAndLag }] : []),
    { title: 'Reason', cell: why, kind: 'text' },
    { title: 'Active', cell: (b) => active(b.active, b.max), kind: 'number', sort: 'active' },
    ...trafficColumns<BackendTraffic>(),
    { title: 'Weight', cell: (b) => count(b.weight), kind: 'number' },
  ];
}

export const servers: View = async (place) => {
  const { q = '', state = '', sort = '', service = '', protocol = '', page = '1' } = place.query;
  const list = await get<BackendTraffic[]>('traffic/backends', { q, state, sort, service, protocol, page, per_page: pageSize });
  return () => [
    heading('Servers', filter(place, 'q', 'Search'), choice(place, 'state', 'State', states), windowChoice(redraw)),
    service && h('p', { key: 'service' }, 'Servers of service ', text(service), ` (${protocol || 'any protocol'}). `, h('a', { href: link(['servers']) }, 'Show all')),
    list.total === 0
      ? nothing(q || state || service ? 'No server matches.' : 'The configuration has no servers.')
      : table('Servers', [...serverColumns(list.data), ...actionColumn<BackendTraffic>(overrideButtons)], list.data, serverKey, place),
    pager(place, list.total),
  ];
};
