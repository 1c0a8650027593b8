import { get, type Source } from '../api';
import { amount, duration, none, text } from '../format';
import { heading, mark, nothing, pager, serviceLink, since, table } from '../parts';
import { age } from '../api';
import type { View } from '../shell';

const ranks = ['failed', 'empty', 'unasked', 'ok'];
const size = 200;

function kept(s: Source): string {
  if (s.held) return 'some kept although the source has dropped them';
  return s.stale ? 'from an earlier answer' : '';
}

export const sources: View = async (place) => {
  const list = await get<Source[]>('sources');
  list.data.sort((a, b) => ranks.indexOf(a.outcome) - ranks.indexOf(b.outcome));
  const first = ((Number(place.query.page) || 1) - 1) * size;
  return () => [
    heading('Discovery'),
    list.data.length === 0
      ? nothing('No service finds its backends by discovery.')
      : table(
          'Discovery sources',
          [
            { title: 'Last lookup', cell: (s) => mark(s.outcome, s.outcome === 'unasked' ? 'none yet' : s.outcome) },
            { title: 'Service', cell: serviceLink, kind: 'name' },
            { title: 'Source', cell: (s) => [text(s.source), s.resolver && [' by ', text(s.resolver)]], kind: 'name' },
            { title: 'Found', cell: (s) => [amount(s.objects ?? s.endpoints, s.objects ? 'object' : 'endpoint'), kept(s) && ` ${kept(s)}`], kind: 'text' },
            { title: 'Last good answer', cell: (s) => (s.answered ? [since(s.answered), ' ago'] : 'never') },
            { title: 'Next lookup', cell: (s) => (s.next ? `in ${duration(-age(s.next))}` : 'on change') },
            { title: 'Error', cell: (s) => (s.error ? text(s.error, 300) : none), kind: 'text' },
          ],
          list.data.slice(first, first + size),
          (s) => `${s.protocol} ${s.service} ${s.source} ${s.resolver}`,
        ),
    pager(place, list.total, size),
  ];
};
