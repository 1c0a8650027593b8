import { get, type ServiceTraffic } from '../api';
import { overrideButtons } from '../overrides';
import { choice, filter, heading, nothing, actionColumn, pager, pageSize, serviceKey, serviceLink, stateAndAge, table, trafficColumns, why, windowChoice, type Column } from '../parts';
import { count } from '../format';
import { h } from '../dom';
import { link } from '../place';
import { redraw, type View } from '../shell';

const states: [string, string][] = [
  ['', 'all'],
  ['down,panic,queueing,failing,degraded', 'with problems'],
  ['down', 'down'],
  ['failing', 'failing'],
  ['held', 'held'],
];

export function serviceColumns(): Column<ServiceTraffic>[] {
  return [
    { title: 'State', cell: stateAndAge },
    { title: 'Service', cell: serviceLink, kind: 'name', sort: 'name' },
    {
      title: 'Servers in use',
      cell: (s) => s.backends > 0 && h('a', { href: link(['servers'], { service: s.service, protocol: s.protocol }) }, `${count(s.inUse)} of ${count(s.backends)}`),
      kind: 'number',
    },
    { title: 'Reason', cell: why, kind: 'text' },
    { title: 'Active', cell: (s) => [count(s.active), s.waiting > 0 && h('small', null, ` + ${count(s.waiting)} queued`)], kind: 'number', sort: 'active' },
    ...trafficColumns<ServiceTraffic>(),
  ];
}

export const services: View = async (place) => {
  const { q = '', state = '', sort = '', page = '1' } = place.query;
  const list = await get<ServiceTraffic[]>('traffic/services', { q, state, sort, page, per_page: pageSize });
  return () => [
    heading('Services', filter(place, 'q', 'Search'), choice(place, 'state', 'State', states), windowChoice(redraw)),
    list.total === 0
      ? nothing(q || state ? 'No service matches.' : 'The configuration has no services.')
      : table('Services', [...serviceColumns(), ...actionColumn<ServiceTraffic>(overrideButtons)], list.data, serviceKey, place),
    pager(place, list.total),
  ];
};
