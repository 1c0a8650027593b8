import { get, type ServiceTraffic } from '../api';
import { orderButtons } from '../overrides';
import { active, choice, filter, heading, nothing, orderColumn, pager, pageSize, serviceKey, serviceLink, stateAndAge, table, trafficColumns, why, windowChoice, type Column } from '../parts';
import { count } from '../format';
import { h } from '../dom';
import { link } from '../place';
import { redraw, type View } from '../shell';

const states: [string, string][] = [
  ['', 'all'],
  ['down,panic,queueing,failing,degraded', 'with problems'],
  ['down', 'down'],
  ['failing', 'failing'],
];

export function serviceColumns(): Column<ServiceTraffic>[] {
  return [
    { title: 'State', cell: stateAndAge },
    { title: 'Service', cell: serviceLink, kind: 'name', sort: 'name' },
    {
      title: 'Backends in use',
      cell: (s) => h('a', { href: link(['backends'], { service: s.service, protocol: s.protocol }) }, `${count(s.inUse)} of ${count(s.backends)}`),
      kind: 'number',
    },
    { title: 'Why', cell: why, kind: 'text' },
    { title: 'Active', cell: (s) => active(s.active, 0), kind: 'number', sort: 'active' },
    { title: 'Queued', cell: (s) => count(s.waiting), kind: 'number' },
    ...trafficColumns<ServiceTraffic>(),
  ];
}

export const services: View = async (place) => {
  const { q = '', state = '', sort = '', page = '1' } = place.query;
  const list = await get<ServiceTraffic[]>('traffic/services', { q, state, sort, page, per_page: pageSize });
  return () => [
    heading('Services', filter(place, 'q', 'Find'), choice(place, 'state', 'State', states), windowChoice(redraw)),
    list.total === 0
      ? nothing(q || state ? 'No service matches.' : 'The configuration has no services.')
      : table('Services', [...serviceColumns(), ...orderColumn<ServiceTraffic>(orderButtons)], list.data, serviceKey, place),
    pager(place, list.total),
  ];
};
