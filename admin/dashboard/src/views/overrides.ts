import { age, get, maybe, type Backend, type Hold, type Order } from '../api';
import type { Child } from '../dom';
import { count, digits, duration, text } from '../format';
import { releaseButton, undoButton } from '../overrides';
import { actionColumn, heading, mark, nothing, serverLink, serviceKey, serviceLink, since, table } from '../parts';
import type { View } from '../shell';

/** A hold, a drain or a weight. */
interface Override {
  key: string;
  title: string;
  target: { service: string; protocol: string; address?: string; name?: string };
  by?: string;
  time: Child;
  button: Child;
}

function fromHold(hold: Hold): Override {
  const time = `ends in ${duration(-age(hold.until))}; ${count(hold.waiting)} waiting on this node`;
  return { key: `hold ${serviceKey(hold)}`, title: 'held', target: hold, by: hold.by, time, button: releaseButton(hold) };
}

/** Only the first overrides get a name, because each needs a request. */
const maxNames = 20;

async function nameOf(o: Order): Promise<string | undefined> {
  if (!o.backend) return undefined;
  const found = await get<Backend[]>('backends', { service: o.service, protocol: o.protocol, backend: o.backend });
  return found.data[0]?.name;
}

function fromOrder(o: Order, name: string | undefined): Override {
  return {
    key: `${serviceKey(o)} ${o.backend} ${o.drained}`,
    title: o.drained ? 'drained' : o.share ? `${digits(o.share)} % of the traffic` : `weight ${count(o.weight)}`,
    target: { ...o, address: o.backend, name },
    by: o.by,
    time: ['set ', since(o.since), ' ago on ', text(o.node)],
    button: undoButton(o),
  };
}

export const overrides: View = async () => {
  const [orders, holds] = await Promise.all([get<Order[]>('orders'), maybe<Hold[]>('holds')]);
  const names = await Promise.all(orders.data.slice(0, maxNames).map(nameOf));
  const list = [...(holds?.data ?? []).map(fromHold), ...orders.data.map((o, i) => fromOrder(o, names[i]))];
  return () => [
    heading('Overrides'),
    list.length === 0
      ? nothing('No drain, weight or hold is active.')
      : table(
          'Overrides',
          [
            { title: 'Override', cell: (o) => mark('held', o.title) },
            { title: 'Service', cell: (o) => serviceLink(o.target), kind: 'name' },
            { title: 'Server', cell: (o) => serverLink(o.target) || 'all servers', kind: 'name' },
            { title: 'Set by', cell: (o) => text(o.by), kind: 'name' },
            { title: 'Time', cell: (o) => o.time, kind: 'text' },
            ...actionColumn<Override>((o) => o.button),
          ],
          list,
          (o) => o.key,
        ),
  ];
};
