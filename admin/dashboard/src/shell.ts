// Fetches what the current view needs every two seconds, and draws it. A hidden page fetches nothing.

import { get, maybe, now, Refused, setToken, token, type Person, type Status } from './api';
import { reason } from './dialog';
import { formValues, h, patch, type Child } from './dom';
import { clock, count, duration, plain } from './format';
import { here, link, type Place } from './place';

/** Fetches what a view shows, and returns a function that describes it. */
export type View = (place: Place) => Promise<() => Child>;

export interface Entry {
  title: string;
  view: View;
  /** What needs attention there, for the menu. */
  alarm?: (s: Status) => string | false | undefined;
  /** Not in the menu: it is reached from another view. */
  below?: string;
  /** The heading that precedes the entry in the menu. */
  group?: string;
}

/** Matches the screens for which style.css has its narrow layout. */
export const narrow = matchMedia('(max-width: 800px)');

const interval = 2000;
const nobody: Person = { name: '', role: 'full', login: 'none' };

let entries: Record<string, Entry> = {};
let who = nobody;
let status: Status | undefined;
let pendingStatus: Promise<Status>;
let content: (() => Child) | undefined;
let shownPath: string | undefined;
let fetched = 0;
let problem = '';
let wantsLogin = false;
let timer = 0;
let turn = 0;

export function person(): Person {
  return who;
}

/** The status that is being fetched for the current view, or that was fetched last. */
export function currentStatus(): Promise<Status> {
  return pendingStatus;
}

/** Returns a function that calls fetch once for each generation of the configuration. */
export function perGeneration<T>(fetch: () => Promise<T>): () => Promise<T> {
  let cached: { id: string; value: T } | undefined;
  return async () => {
    const s = await currentStatus();
    const id = `${s.started} ${s.generation}`;
    if (cached?.id !== id) cached = { id, value: await fetch() };
    return cached.value;
  };
}

export function start(views: Record<string, Entry>): void {
  entries = views;
  addEventListener('hashchange', () => void refresh());
  document.addEventListener('visibilitychange', () => (document.hidden ? pause() : void refresh()));
  addEventListener('keydown', findField);
  addEventListener('resize', () => {
    for (const table of document.querySelectorAll('.scroll')) table.removeAttribute('data-stacked');
    redraw();
  });
  document.getElementById('skip')!.onclick = (event) => {
    event.preventDefault();
    document.getElementById('content')!.focus();
  };
  void refresh();
}

/** "/" leads to the field that filters the view. */
function findField(event: KeyboardEvent): void {
  const field = document.querySelector<HTMLInputElement>('#content input[type=search]');
  const typing = event.target instanceof HTMLInputElement || event.target instanceof HTMLSelectElement;
  if (event.key !== '/' || event.ctrlKey || event.metaKey || event.altKey || typing || !field) return;
  event.preventDefault();
  field.select();
}

function pause(): void {
  clearTimeout(timer);
  turn++;
}

/** The view that an address names; the first one if it names none. */
function nameOf(place: Place): string {
  const name = place.path[0]!;
  return Object.hasOwn(entries, name) ? name : '';
}

/** Fetches and draws now, and every two seconds from then on. */
export async function refresh(): Promise<void> {
  pause();
  const mine = turn;
  const place = here();
  const entry = entries[nameOf(place)]!;
  try {
    if (!fetched || wantsLogin) who = (await maybe<Person>('whoami'))?.data ?? nobody;
    if (who.hint && token()) {
      setToken(''); // reading needs none
      throw new Refused(401, 'weir does not accept this token');
    }
    pendingStatus = get<Status>('status').then((response) => response.data);
    const [summary, draw] = await Promise.all([pendingStatus, entry.view(place)]);
    if (mine !== turn) return; // another view was opened meanwhile
    status = summary;
    content = draw;
    fetched = now();
    problem = '';
    wantsLogin = false;
  } catch (e) {
    if (mine !== turn) return;
    wantsLogin = e instanceof Refused && e.status === 401;
    problem = reason(e);
    if (place.path.join('/') !== shownPath) content = undefined;
  }
  if (!document.hidden && !wantsLogin) timer = setTimeout(refresh, interval);
  redraw();
}

/** Draws again what was fetched last. */
export function redraw(): void {
  const place = here();
  const path = place.path.join('/');
  const name = nameOf(place);
  const moved = path !== shownPath;
  patch(document.getElementById('state')!, header());
  patch(document.getElementById('menu')!, menu(entries[name]!.below ?? name));
  const main = document.getElementById('content')!;
  patch(main, problem && !wantsLogin && failure(), !wantsLogin && readerHint(), wantsLogin ? login() : content && h('div', { key: `view ${path}` }, content()));
  stackWideTables();
  document.title = `${entries[name]!.title} – weir${status?.cluster ? ` ${plain(status.cluster.node)}` : ''}`;
  const field = main.querySelector<HTMLInputElement>('.login input');
  if (field && !main.contains(document.activeElement)) field.focus();
  if (!moved) return;
  if (!field && fetched && shownPath !== undefined) main.focus({ preventScroll: true });
  scrollTo(0, 0);
  shownPath = path;
}

/** A table stays stacked until the window is resized, so that changing values do not switch its layout back and forth. */
function stackWideTables(): void {
  for (const table of document.querySelectorAll('.scroll')) {
    if (narrow.matches || table.scrollWidth > table.clientWidth) table.toggleAttribute('data-stacked', true);
  }
}

function header(): Child {
  if (!status) return false;
  const s = status;
  return [
    s.cluster && h('span', null, 'node ', h('strong', null, plain(s.cluster.node)), ` of ${plain(s.cluster.name)}`),
    h('span', { title: `configuration ${s.configHash}` }, `version ${s.version}`),
    h('span', null, `up ${duration(s.uptimeSeconds)}`),
    h('span', { class: `pill ${s.ready ? 'good' : 'bad'}` }, s.ready ? 'ready' : 'not ready'),
    h('span', { class: 'right' }, problem ? h('strong', { class: 'problem' }, '▲ no current data') : `updated ${clock(new Date(fetched).toISOString(), fetched)} UTC`),
    who.name && h('span', null, `${plain(who.name)}${who.role === 'full' ? '' : ', read-only'}`),
    token() && h('button', { type: 'button', onclick: logout }, 'Log out'),
  ];
}

function menu(current: string): Child {
  return h(
    'ul',
    null,
    Object.entries(entries).map(([name, e]) => {
      if (e.below !== undefined) return false;
      const alarm = status && e.alarm?.(status);
      return [
        e.group && h('li', { key: `group ${e.group}`, class: 'group' }, e.group),
        h('li', { key: name }, h('a', { href: link([name]), 'aria-current': name === current && 'page' }, e.title, ' ', alarm && h('span', { class: 'pill bad' }, alarm))),
      ];
    }),
  );
}

function failure(): Child {
  const old = fetched ? ` The data on this page is ${duration((now() - fetched) / 1000)} old.` : '';
  return h('p', { class: 'failure', role: 'alert', key: 'failure' }, h('span', { class: 'shape', 'aria-hidden': 'true' }, '▲'), ` ${plain(problem)}. Retrying every ${count(interval / 1000)} s.${old}`);
}

function readerHint(): Child {
  if (!who.hint) return false;
  const open = () => {
    pause();
    wantsLogin = true;
    redraw();
  };
  return h('p', { class: 'hint', key: 'reader' }, `You can only read. To change anything or to see hidden paths, ${plain(who.hint)}. `, h('button', { type: 'button', onclick: open }, 'Log in…'));
}

function login(): Child {
  const submit = (event: Event) => {
    event.preventDefault();
    setToken(formValues(event.target as HTMLFormElement).token ?? '');
    void refresh();
  };
  return h(
    'form',
    { class: 'login', onsubmit: submit, key: 'login' },
    h('h1', null, 'Log in'),
    (token() || who.hint) && problem && h('p', { class: 'problem', role: 'alert' }, `✕ ${plain(problem)}`),
    h('label', null, 'Token', h('input', { name: 'token', type: 'password', autocomplete: 'current-password', required: true })),
    h('button', { type: 'submit', class: 'action' }, 'Log in'),
    who.hint && h('button', { type: 'button', onclick: () => void refresh() }, 'Cancel'),
    h('p', { class: 'nothing' }, 'The token stays in this tab until you close it or log out.'),
  );
}

function logout(): void {
  setToken('');
  location.reload();
}
