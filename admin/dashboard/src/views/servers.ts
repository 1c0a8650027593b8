import { get, type BackendTraffic } from '../api';
import { orderButtons } from '../overrides';
import { active, backendKey, backendLink, choice, filter, heading, nothing, orderColumn, pager, pageSize, serviceLink, stateAndAge, table, trafficColumns, why, windowChoice, type Column } from '../parts';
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
  ['unused', 'weight 0'],
  ['unknown', 'not checked yet'],
];

function backendColumns(): Column<BackendTraffic>[] {
  return [
    { title: 'State', cell: stateAndAge },
    { title: 'Backend', cell: backendLink, kind: 'name', sort: 'name' },
    { title: 'Service', cell: serviceLink, kind: 'name' },
    { title: 'Why', cell: why, kind: 'text' },
    { title: 'Active', cell: (b) => active(b.active, b.max), kind: 'number', sort: 'active' },
    ...trafficColumns<BackendTraffic>(),
    { title: 'Weight', cell: (b) => count(b.weight), kind: 'number' },
  ];
}

export const backends: View = async (place) => {
  const { q = '', state = '', sort = '', service = '', protocol = '', page = '1' } = place.query;
  const list = await get<BackendTraffic[]>('traffic/backends', { q, state, sort, service, protocol, page, per_page: pageSize });
  return () => [
    heading('Backends', filter(place, 'q', 'Find'), choice(place, 'state', 'State', states), windowChoice(redraw)),
    service && h('p', { key: 'service' }, 'Of service ', text(service), ` (${protocol || 'any protocol'}). `, h('a', { href: link(['backends']) }, 'Show all')),
    list.total === 0
      ? nothing(q || state || service ? 'No backend matches.' : 'The configuration has no backends.')
      : table('Backends', [...backendColumns(), ...orderColumn<BackendTraffic>(orderButtons)], list.data, backendKey, place),
    pager(place, list.total),
  ];
};
