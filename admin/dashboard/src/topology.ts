// The active entrypoints, routers, middlewares and services, and how they refer to each other.

import { get, type Entrypoint, type Router, type Service, type ServiceTraffic } from './api';
import { serviceKey } from './parts';
import { perGeneration } from './shell';

export interface Topology {
  entrypoints: Entrypoint[];
  routers: Router[];
  /** By keyOf. */
  services: Map<string, Service>;
}

export const fetchTopology = perGeneration(async (): Promise<Topology> => {
  const [entrypoints, routers, services] = await Promise.all([get<Entrypoint[]>('entrypoints'), get<Router[]>('routers'), get<Service[]>('services')]);
  return { entrypoints: entrypoints.data, routers: routers.data, services: new Map(services.data.map((s) => [keyOf(s), s])) };
});

/** The part of a protocol's configuration that the pages of routers and middlewares show. */
interface ProtocolConfig {
  routers?: Record<string, { middlewares?: string[]; tls?: { certResolver?: string; options?: string } }>;
  middlewares?: Record<string, Record<string, unknown>>;
}

/** The configuration from the files. It lacks the objects of providers. */
export type Config = Record<string, ProtocolConfig | undefined>;

export const fetchConfig = perGeneration(async () => (await get<Config>('config')).data);

/** Names are unique within a protocol. */
export function keyOf(o: { protocol: string; name: string }): string {
  return `${o.protocol} ${o.name}`;
}

export function targetOf(r: Router): string {
  return keyOf({ protocol: r.protocol, name: r.service });
}

export function providerOf(name: string): string {
  return /@([^@]+)$/.exec(name)?.[1] ?? 'file';
}

/** Whether an error in the router's configuration makes it refuse all traffic. */
export function isBlocked(r: Router): boolean {
  return r.service === 'unavailable@internal';
}

export function childrenOf(t: Topology, s: Service): Service[] {
  return [...new Set(s.services)].flatMap((name) => t.services.get(keyOf({ protocol: s.protocol, name })) ?? []);
}

/** The service with this key and all services below it, each parent before its children unless they are shared. */
export function servicesBelow(t: Topology, key: string, found = new Set<Service>()): Set<Service> {
  const s = t.services.get(key);
  if (!s || found.has(s)) return found;
  found.add(s);
  for (const child of childrenOf(t, s)) servicesBelow(t, keyOf(child), found);
  return found;
}

/** Fetches a list of services or servers for these services, in requests whose URLs stay short. */
export async function fetchFor<T>(path: string, services: Service[], query: Record<string, number> = {}): Promise<T[]> {
  const requests = [];
  for (const protocol of new Set(services.map((s) => s.protocol))) {
    const names = services.filter((s) => s.protocol === protocol).map((s) => s.name);
    for (let i = 0; i < names.length; i += 25) requests.push(get<T[]>(path, { ...query, protocol, service: names.slice(i, i + 25) }));
  }
  return (await Promise.all(requests)).flatMap((response) => response.data);
}

/** The traffic of these services by key. */
export async function fetchServiceTraffic(services: Service[]): Promise<Map<string, ServiceTraffic>> {
  return new Map((await fetchFor<ServiceTraffic>('traffic/services', services)).map((s) => [serviceKey(s), s]));
}

/** A router with its services, or a service that nothing refers to with the services below it. */
export interface Route {
  router?: Router;
  services: Service[];
}

export function routeOf(t: Topology, router: Router): Route {
  return { router, services: [...servicesBelow(t, targetOf(router))] };
}

/** Returns a function that reports whether a route has a blocked router, or a service whose state is not ok. */
export async function fetchProblems(): Promise<(route: Route) => boolean> {
  const worst = await get<ServiceTraffic[]>('traffic/services', { state: 'down,panic,queueing,held,failing,degraded', per_page: 500 });
  const troubled = new Set(worst.data.map(serviceKey));
  return ({ router, services }) => (!!router && isBlocked(router)) || services.some((s) => troubled.has(keyOf(s)));
}
