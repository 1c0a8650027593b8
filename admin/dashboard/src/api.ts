// The admin API. Types have the fields that the page uses; openapi.yaml describes all.

const tokenKey = 'weir-token';

/** An error response of weir; the status is 0 if there was no response. */
export class Refused extends Error {
  constructor(
    readonly status: number,
    message: string,
  ) {
    super(message);
  }
}

export interface Answer<T> {
  data: T;
  /** Length of the whole list, of which data may be a page. */
  total: number;
}

/** Clock of the server minus that of the browser, in milliseconds. */
let ahead = 0;

/** The time at the server. */
export function now(): number {
  return Date.now() + ahead;
}

export function age(time: string): number {
  return (now() - Date.parse(time)) / 1000;
}

export function token(): string {
  return sessionStorage.getItem(tokenKey) ?? '';
}

export function setToken(value: string): void {
  if (value) sessionStorage.setItem(tokenKey, value);
  else sessionStorage.removeItem(tokenKey);
}

/** The API is beside the directory of this script. The page's own address may lack the slash at its end, behind a proxy. */
const script = import.meta.url;

async function call<T>(path: string, body?: unknown): Promise<Answer<T>> {
  const headers: Record<string, string> = { Accept: 'application/json' };
  if (token()) headers.Authorization = `Bearer ${token()}`;
  const post = body !== undefined;
  if (post) headers['Content-Type'] = 'application/json';
  const signal = AbortSignal.timeout(post ? 30_000 : 10_000);
  const lost = () => {
    throw new Refused(0, signal.aborted ? 'weir did not respond in time' : 'weir is unreachable');
  };
  const response = await fetch(new URL(`../${path}`, script), { method: post ? 'POST' : 'GET', headers, body: post ? JSON.stringify(body) : undefined, signal }).catch(lost);
  const date = Date.parse(response.headers.get('Date') ?? '');
  if (date && Math.abs(date - now()) > 2000) ahead = date - Date.now();
  if (!response.ok) {
    const { error } = (await response.json().catch(() => ({}))) as { error?: string };
    throw new Refused(response.status, error ?? `weir responded with status ${response.status}`);
  }
  const answer = (await response.json().catch(lost)) as T;
  const total = response.headers.get('X-Total-Count');
  return { data: answer, total: total ? Number(total) : Array.isArray(answer) ? answer.length : 0 };
}

type Query = Record<string, string | string[] | number | boolean | undefined>;

/** Fetches from the API, with the parts of the query that are not empty. A list repeats its parameter. */
export function get<T>(path: string, query: Query = {}): Promise<Answer<T>> {
  const set = Object.entries(query).filter(([, v]) => v !== undefined && v !== '');
  const q = new URLSearchParams(set.flatMap(([k, values]) => [values].flat().map((v) => [k, String(v)])));
  return call(`api/v1/${path}${set.length ? `?${q}` : ''}`);
}

/** Like get, but undefined if weir does not have it: an older one, or one without a cluster. */
export async function maybe<T>(path: string, query: Query = {}): Promise<Answer<T> | undefined> {
  try {
    return await get<T>(path, query);
  } catch (e) {
    if (e instanceof Refused && (e.status === 404 || e.status === 501)) return undefined;
    throw e;
  }
}

export function post<T>(path: string, body: unknown): Promise<Answer<T>> {
  return call(`api/v1/${path}`, body);
}

export interface Person {
  name: string;
  role: string; // full or readOnly
  login: string;
  /** How a reader without a login gets more permissions. */
  hint?: string;
}

export interface Finding {
  code: string;
  severity: string;
  state: string;
  object: string;
  subject: string;
  services?: { service: string; protocol: string }[];
  since: string;
  reason?: string;
  hint?: string;
}

export interface Status {
  problems: Finding[];
  notices: Finding[];
  omittedProblems?: number;
  primaries?: { service: string; protocol: string; address?: string; name?: string; standbys: number; lagSeconds?: number; since?: string; changes?: number; previous?: string }[];
  /** Missing if no entrypoint serves HTTP. */
  requests?: object;
  /** Missing if no entrypoint serves UDP. */
  udp?: object;
  version: string;
  started: string;
  uptimeSeconds: number;
  ready: boolean;
  generation: number;
  configHash: string;
  reloads: { succeeded: number; failed: number; last: { at?: string; ok: boolean; error?: string } };
  accessLog: { dropped: number; errors: number };
  entrypoints: number;
  routers: number;
  services: number;
  backends: { total: number; up: number; down: number; unknown: number; ejected: number; draining: number; otherRole?: number; unusedPrimaries?: number; failedAddresses?: number };
  sources?: { total: number; outcomes: Record<string, number>; held: Record<string, number> };
  keptConnections?: { protected: number; unconfirmed: number; local: number; copies: number; causes?: string[] };
  /** Processes that an upgrade has replaced, and that still have connections. */
  oldProcesses?: { pid: number; version: string; connections: number }[];
  cluster?: {
    name: string;
    node: string;
    settled: boolean;
    members: Record<string, number>;
    virtualAddresses?: Cluster['virtualAddresses'];
  };
}

/** Traffic over a time. Rates are per second, latencies in seconds. */
export interface Traffic {
  seconds: number;
  connections?: number;
  requests?: number;
  datagrams?: number;
  open?: number;
  queueSeconds?: number;
  errors?: number;
  errorShare?: number;
  bytesIn?: number;
  bytesOut?: number;
  p50?: number;
  p90?: number;
  p99?: number;
}

export interface Windows {
  last10s: Traffic;
  last1m: Traffic;
  last5m: Traffic;
}

export type Point = Traffic & { time: string };

export interface EntrypointTraffic extends Windows {
  name: string;
  protocol: string;
  address: string;
  active: number;
  max: number;
}

export interface AllTraffic {
  time: string;
  total: Windows & { active: number; max: number; history?: Point[] };
  entrypoints: EntrypointTraffic[];
}

export interface ServiceTraffic extends Windows {
  service: string;
  protocol: string;
  state: string;
  reason?: string;
  since?: string;
  backends: number;
  inUse: number;
  active: number;
  waiting: number;
  history?: Point[];
}

export interface BackendTraffic extends Windows {
  service: string;
  protocol: string;
  address: string;
  name?: string;
  state: string;
  reason?: string;
  since?: string;
  stateSince?: string;
  downtimeSeconds?: number;
  peak?: number;
  connections?: number;
  role?: string;
  lagSeconds?: number;
  backup?: boolean;
  draining: boolean;
  weight: number;
  active: number;
  max: number;
  history?: Point[];
}

export interface Client {
  client: string;
  active: number;
  connections: number;
  bytesIn: number;
  bytesOut: number;
}

export interface Backend {
  service: string;
  protocol: string;
  address: string;
  name?: string;
  sources?: string[];
  health: string;
  since?: string;
  lastCheck?: string;
  lastCheckError?: string;
  checks: number;
  checkFailures: number;
  weight: number;
  priority: number;
  active: number;
  max: number;
  connections: number;
  connectFailures: number;
  connectTimeouts: number;
  connectSeconds: number;
  bytesIn: number;
  bytesOut: number;
  ejections: number;
  ejectedUntil?: string;
  slowStartUntil?: string;
  draining: boolean;
  reason?: string;
  votes?: string[];
  probers?: string[];
}

export interface Entrypoint {
  name: string;
  protocol: string;
  address: string;
}

export interface Router {
  name: string;
  protocol: string;
  entrypoints: string[] | null;
  rule: string;
  priority: number;
  tls?: string;
  middlewares?: string[];
  service: string;
  /** Requests since the start, by the class of their status. */
  http?: { requests: Record<string, number> };
}

export interface Service {
  name: string;
  protocol: string;
  kind: string;
  strategy?: string;
  services?: string[];
}

export interface Event {
  id: number;
  time: string;
  kind: string;
  level: string;
  service?: string;
  protocol?: string;
  backend?: string;
  backendName?: string;
  text: string;
  by?: string;
  virtualIP?: string;
  owner?: string;
  impact?: string;
}

export interface TimelineEvent extends Event {
  nodes: string[];
}

export interface Timeline {
  events: TimelineEvent[];
  nodes: { node: string; error?: string; clockOffsetSeconds?: number }[];
}

export interface Failure {
  id: number;
  time: string;
  protocol: string;
  reason: string;
  by: string;
  client: string;
  entrypoint?: string;
  service?: string;
  backend?: string;
  backendName?: string;
  status?: number;
  /** This failure, plus those with its reason that weir has not kept in the following second. */
  count?: number;
  cause?: string;
  hint?: string;
  method?: string;
  host?: string;
  path?: string;
  /** The record of the access log. */
  record: Record<string, unknown>;
}

export interface Connection {
  id: string;
  kind: string;
  protocol: string;
  client: string;
  entrypoint: string;
  service?: string;
  backend?: string;
  backendName?: string;
  serverName?: string;
  method?: string;
  host?: string;
  path?: string;
  state: string;
  seconds: number;
  bytesIn: number;
  bytesOut: number;
}

export interface Source {
  service: string;
  protocol: string;
  source: string;
  leftOut?: string;
  resolver?: string;
  outcome: string;
  error?: string;
  asked?: string;
  answered?: string;
  next?: string;
  ttlSeconds: number;
  held: boolean;
  stale: boolean;
  endpoints: number;
  objects?: number;
}

export interface Certificate {
  names: string[];
  issuer: string;
  notBefore: string;
  notAfter: string;
  key: string;
  fingerprint: string;
  file?: string;
  default: boolean;
  routers: { name: string; protocol: string }[];
  resolver?: string;
  nextOrder?: string;
  error?: string;
}

export interface Member {
  name: string;
  address: string;
  self: boolean;
  state: string;
  since?: string;
  version?: string;
  lastHeard?: string;
  doubt?: string;
  delaySeconds: number;
  configHash: string;
  generation: number;
  sameConfig: boolean;
  stateUnwritable?: boolean;
  stateUnusable?: boolean;
  /** Total rates over the last minute. */
  traffic?: Traffic;
}

export interface Cluster {
  name: string;
  node: string;
  settled: boolean;
  encrypted: boolean;
  members: Member[];
  virtualAddresses?: { address: string; node?: string; since?: string; lastMove?: string }[];
  tables: { service: string; protocol: string; groups: { sum?: string; members: string[] }[] }[];
  conflicts?: { name: string; holder: string; claimant: string; last: string; count: number; alarm: boolean }[];
}

export interface Order {
  service: string;
  protocol: string;
  backend?: string;
  drained: boolean;
  weight: number;
  share?: number;
  by?: string;
  node: string;
  since: string;
}

export interface Hold {
  service: string;
  protocol: string;
  until: string;
  by?: string;
  waiting: number;
}

export interface Ordered {
  acked: string[];
  missing: string[];
  backends: number;
}
