// The buttons and dialogs for overrides: drains, weights and holds.

import { get, post, type Hold, type Order, type Ordered, type ServiceTraffic } from './api';
import { ask, say, reason } from './dialog';
import { h, type Child, type Item } from './dom';
import { amount, plain, text } from './format';
import { refresh, person } from './shell';

/** A server, or with an empty address a whole service. */
export interface Target {
  service: string;
  protocol: string;
  address?: string;
  name?: string;
  draining?: boolean;
  state?: string;
  weight?: number;
  active?: number;
}

/** The buttons for a server or a service; none for people who may only read. */
export function overrideButtons(t: Target): Child {
  if (person().role !== 'full') return false;
  const what = plain(t.address || t.service);
  return h(
    'span',
    { class: 'actions' },
    t.draining
      ? button('Undrain…', `Undrain ${what}`, () => undrain(t))
      : button('Drain…', `Drain ${what}`, () => drain(t)),
    button('Weight…', `Weight of ${what}`, () => weigh(t)),
  );
}

function button(title: string, label: string, act: () => unknown): Item {
  return h('button', { type: 'button', 'aria-label': label, onclick: act }, title);
}

function named(t: Target): Child {
  const service = ['service ', h('strong', null, text(t.service, 80)), ` (${t.protocol})`];
  return t.address ? [h('strong', null, text(t.name ? `${t.name} (${t.address})` : t.address, 80)), ' of ', service] : ['all servers of ', service];
}

async function drain(t: Target): Promise<void> {
  let warning = '';
  try {
    const services = await get<ServiceTraffic[]>('traffic/services', { service: t.service, protocol: t.protocol });
    const inUse = services.data[0]?.inUse ?? 0;
    const used = !t.state || !['down', 'ejected', 'unused'].includes(t.state);
    if (!t.address) warning = 'The service will have no usable server, so new clients will get errors.';
    else if (used && inUse <= 1) warning = 'This is the only usable server of the service, so new clients will get errors.';
  } catch (e) {
    say(reason(e));
    return;
  }
  ask(
    {
      title: 'Drain',
      text: [
        h('p', null, 'Drain ', named(t), '?'),
        h('p', null, 'All nodes stop sending new connections and requests there. ', t.active ? `${amount(t.active, 'open connection')} may finish.` : 'Open connections may finish.'),
        warning && h('p', { class: 'problem' }, h('span', { class: 'shape', 'aria-hidden': 'true' }, '▲'), ' ', warning),
      ],
      fields: by(),
      action: 'Drain',
      run: (values) => order('drain', t, values, {}, 'Drained'),
    },
    refresh,
  );
}

function undrain(t: Target): void {
  ask(
    {
      title: 'Undrain',
      text: h('p', null, 'Send new connections and requests to ', named(t), ' again?'),
      fields: by(),
      action: 'Undrain',
      run: (values) => order('undrain', t, values, {}, 'Undrained'),
    },
    refresh,
  );
}

function weigh(t: Target): void {
  ask(
    {
      title: 'Weight',
      text: h('p', null, 'Set the weight of ', named(t), ' on all nodes. A weight of 0 stops new traffic. An empty field restores the configured weight.'),
      fields: [h('label', null, 'Weight', h('input', { name: 'weight', inputmode: 'numeric', autocomplete: 'off', defaultValue: t.weight, key: 'weight' })), by()],
      action: 'Set weight',
      run: (values) => {
        const weight = parseWeight(values.weight ?? '');
        return order('weight', t, values, { weight }, weight === null ? 'Restored the configured weight of' : `Weight ${weight} set for`);
      },
    },
    refresh,
  );
}

/** Returns null for an empty field. The field is text, because a number field reports what it cannot read as empty. */
function parseWeight(typed: string): number | null {
  if (typed === '') return null;
  if (!/^\d{1,9}$/.test(typed)) throw new Error('The weight must be a whole number of at most nine digits, or empty.');
  return Number(typed);
}

function by(): Item {
  return h('label', null, 'Your name, for the event log', h('input', { name: 'by', maxlength: '64', defaultValue: person().name, autocomplete: 'username', key: 'by' }));
}

async function order(path: string, t: Target, values: Record<string, string>, more: object, done: string): Promise<string> {
  const { data } = await post<Ordered>(path, { service: t.service, protocol: t.protocol, backend: t.address || undefined, by: values.by || undefined, ...more });
  const what = t.address ? t.address : `service ${t.service}, ${amount(data.backends, 'server')}`;
  return `${done} ${what}.${data.missing.length ? ` Not confirmed yet by ${data.missing.join(', ')}.` : ''}`;
}

/** The button that reverts an active override. */
export function undoButton(o: Order): Child {
  if (person().role !== 'full') return false;
  const t = { service: o.service, protocol: o.protocol, address: o.backend };
  const what = plain(o.backend || o.service);
  if (o.drained) return button('Undrain…', `Undrain ${what}`, () => undrain(t));
  return button('Weight…', `Weight of ${what}`, () => weigh({ ...t, weight: o.weight }));
}

/** The button that ends a hold. */
export function releaseButton({ service, protocol }: Hold): Child {
  const question = {
    title: 'Release',
    text: h('p', null, 'Release service ', h('strong', null, text(service, 80)), '? Waiting clients continue on all nodes.'),
    fields: by(),
    action: 'Release',
    run: async (values: Record<string, string>) => {
      await post('release', { service, protocol, by: values.by || undefined });
      return `Released service ${service}.`;
    },
  };
  return button('Release…', `Release ${plain(service)}`, () => ask(question, refresh));
}
