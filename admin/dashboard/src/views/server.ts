import { get, maybe, type Backend, type BackendTraffic, type Event, type Failure } from '../api';
import { h } from '../dom';
import { amount, count, latency, plain, text } from '../format';
import { orderButtons } from '../overrides';
import { active, facts, heading, late, nothing, rate, section, serviceLink, since, stateAndAge, windowChoice } from '../parts';
import { link } from '../place';
import { redraw, type View } from '../shell';
import { failureTable } from './errors';
import { eventTable } from './events';
import { bytesPerSecond, percent } from '../format';

export const backend: View = async (place) => {
  const [, protocol = '', service = '', address = ''] = place.path;
  const which = { service, protocol, backend: address };
  const [details, traffic, history, errors] = await Promise.all([
    get<Backend[]>('backends', which),
    get<BackendTraffic[]>('traffic/backends', { service, protocol, q: address }),
    maybe<Event[]>('events', { ...which, per_page: 50 }),
    maybe<Failure[]>('errors', { ...which, per_page: 10 }),
  ]);
  const b = details.data.find((d) => d.address === address);
  const t = traffic.data.find((d) => d.address === address);
  if (!b || !t) return () => [heading(text(address)), nothing('There is no such backend now. It may have left the configuration or its discovery source.')];
  return () => [
    heading(text(address), orderButtons({ ...t }), windowChoice(redraw)),
    h('p', { class: 'lead', key: 'lead' }, stateAndAge(t), t.reason && [' ', text(t.reason, 1000)]),
    facts([
      ['Service', serviceLink(b)],
      ['Name', b.name && text(b.name)],
      ['Weight', count(b.weight)],
      ['Priority', b.priority > 0 && count(b.priority)],
      ['From', b.sources && text(b.sources.join(', '))],
      ['Active', [h('a', { href: link(['connections'], { service, protocol, backend: address }) }, active(b.active, b.max)), ' connections']],
      ['Rate', rate(protocol, late(t))],
      ['Errors', percent(late(t).errorShare)],
      ['Latency', `p50 ${latency(late(t).p50)}, p99 ${latency(late(t).p99)}`],
      ['Traffic', `${bytesPerSecond(late(t).bytesIn)} to it, ${bytesPerSecond(late(t).bytesOut)} from it`],
      ['Last check', b.lastCheck ? [since(b.lastCheck), ' ago: ', b.lastCheckError ? text(b.lastCheckError, 1000) : 'passed'] : 'none'],
      ['Checks', `${count(b.checks)}, ${count(b.checkFailures)} failed`],
      ['Connects', `${count(b.connections)}, ${b.connectFailures ? `${count(b.connectFailures)} failed, ${count(b.connectTimeouts)} of them by timeout` : 'none failed'}; the last took ${latency(b.connectSeconds)}`],
      ['Ejections', b.ejections > 0 && amount(b.ejections, 'time')],
      ['Checked by', b.probers && plain(b.probers.join(', '))],
    ]),
    b.votes && section('What the nodes report', h('ul', { class: 'plain' }, b.votes.map((v) => h('li', null, text(v, 300))))),
    history && section('History', history.data.length ? eventTable(history.data, false) : nothing('No changes since weir started.')),
    errors && section('Recent errors', errors.data.length ? failureTable(errors.data, false) : nothing('None.')),
  ];
};
