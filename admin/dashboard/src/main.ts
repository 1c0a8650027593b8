import './style.css';
import { count } from './format';
import { start } from './shell';
import { certificates } from './views/certificates';
import { cluster } from './views/cluster';
import { configuration } from './views/configuration';
import { connections } from './views/connections';
import { discovery } from './views/discovery';
import { errors } from './views/errors';
import { events } from './views/events';
import { map } from './views/map';
import { middleware, middlewares } from './views/middlewares';
import { overrides } from './views/overrides';
import { overview, serversDown } from './views/overview';
import { router, routers } from './views/routers';
import { server } from './views/server';
import { servers } from './views/servers';
import { service } from './views/service';
import { services } from './views/services';

start({
  '': { title: 'Overview', view: overview, alarm: (s) => s.problems.length > 0 && count(s.problems.length) },
  map: { title: 'Map', view: map },
  routers: { title: 'Routers', view: routers, group: 'Routing' },
  router: { title: 'Router', view: router, below: 'routers' },
  middlewares: { title: 'Middlewares', view: middlewares },
  middleware: { title: 'Middleware', view: middleware, below: 'middlewares' },
  services: { title: 'Services', view: services },
  service: { title: 'Service', view: service, below: 'services' },
  servers: { title: 'Servers', view: servers, alarm: (s) => serversDown(s) > 0 && `${count(serversDown(s))} down` },
  server: { title: 'Server', view: server, below: 'servers' },
  connections: { title: 'Connections', view: connections, group: 'Activity' },
  errors: { title: 'Errors', view: errors },
  events: { title: 'Events', view: events },
  overrides: { title: 'Overrides', view: overrides },
  discovery: { title: 'Discovery', view: discovery, group: 'System', alarm: (s) => s.sources && s.sources.outcomes.failed! > 0 && `${count(s.sources.outcomes.failed)} failed` },
  certificates: { title: 'Certificates', view: certificates },
  cluster: { title: 'Cluster', view: cluster, alarm: (s) => s.cluster && s.cluster.members.failed! > 0 && `${count(s.cluster.members.failed)} failed` },
  configuration: { title: 'Configuration', view: configuration, alarm: (s) => !s.reloads.last.ok && 'rejected' },

  // The addresses of earlier releases, for bookmarks.
  backends: { title: 'Servers', view: servers, below: 'servers' },
  backend: { title: 'Server', view: server, below: 'servers' },
  orders: { title: 'Overrides', view: overrides, below: 'overrides' },
  sources: { title: 'Discovery', view: discovery, below: 'discovery' },
});
