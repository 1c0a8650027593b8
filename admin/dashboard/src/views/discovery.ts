import { age, get, type Source } from '../api';
import { amount, duration, text } from '../format';
import { heading, mark, nothing, pageOf, pager, serviceLink, since, table } from '../parts';
import type { View } from '../shell';

const ranks = ['failed', 'empty', 'unasked', 'ok'];
const size = 200;

function kept(s: Source): string {
  if (s.held) return ', including some that the source no longer lists';
  return s.stale ? ', from an earlier result' : '';
}

export const discovery: View = async (place) => {
  const list = await get<Source[]>('sources');
  list.data.sort((a, b) => ranks.indexOf(a.outcome) - ranks.indexOf(b.outcome));
  return () => [
    heading('Discovery'),
    list.data.length === 0
      ? nothing('No service uses discovery, and no provider is configured.')
      : table(
          'Discovery sources',
          [
            { title: 'Last lookup', cell: (s) => mark(s.outcome, s.outcome === 'unasked' ? 'none yet' : s.outcome) },
            { title: 'Service', cell: (s) => (s.leftOut ? [text(s.leftOut), ' is disabled'] : serviceLink(s)), kind: 'name' },
            { title: 'Source', cell: (s) => [text(s.source), s.resolver && [' via ', text(s.resolver)]], kind: 'text' },
            { title: 'Found', cell: (s) => [amount(s.objects ?? s.endpoints, s.objects ? 'object' : 'server'), kept(s)], kind: 'text' },
            { title: 'Last success', cell: (s) => (s.answered ? [since(s.answered), ' ago'] : 'never') },
            { title: 'Next lookup', cell: (s) => (s.next ? `in ${duration(-age(s.next))}` : 'on change') },
            { title: 'Error', cell: (s) => s.error && text(s.error, 300), kind: 'text' },
          ],
          pageOf(place, list.data, size),
          (s) => `${s.protocol} ${s.service} ${s.source} ${s.resolver} ${s.leftOut}`,
        ),
    pager(place, list.total, size),
  ];
};
