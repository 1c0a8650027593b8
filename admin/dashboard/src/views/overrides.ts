import { get, type Order } from '../api';
import { h } from '../dom';
import { count, none, text } from '../format';
import { undoButton } from '../overrides';
import { backendLink, heading, nothing, orderColumn, serviceLink, since, table } from '../parts';
import type { View } from '../shell';

export const orders: View = async () => {
  const list = await get<Order[]>('orders');
  return () => [
    heading('Orders'),
    h('p', { class: 'nothing' }, 'What operators have ordered on any node. Orders outlive restarts.'),
    list.data.length === 0
      ? nothing('None in force.')
      : table(
          'Orders',
          [
            { title: 'Order', cell: (o) => (o.drained ? 'drained' : `weight ${count(o.weight)}`) },
            { title: 'Backend', cell: (o) => (o.backend ? backendLink({ ...o, address: o.backend }) : 'all'), kind: 'name' },
            { title: 'Service', cell: serviceLink, kind: 'name' },
            { title: 'By', cell: (o) => (o.by ? text(o.by) : none) },
            { title: 'Ordered at', cell: (o) => text(o.node) },
            { title: 'For', cell: (o) => since(o.since) },
            ...orderColumn<Order>(undoButton),
          ],
          list.data,
          (o) => `${o.protocol} ${o.service} ${o.backend} ${o.drained}`,
        ),
  ];
};
