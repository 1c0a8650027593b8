import './style.css';
import { count } from './format';
import { start } from './shell';
import { backend } from './views/server';
import { backends } from './views/servers';
import { certificates } from './views/certificates';
import { cluster } from './views/cluster';
import { configuration } from './views/configuration';
import { connections } from './views/connections';
import { errors } from './views/errors';
import { events } from './views/events';
import { map } from './views/map';
import { orders } from './views/overrides';
import { overview } from './views/overview';
import { services } from './views/services';
import { sources } from './views/discovery';

start({
  '': { title: 'Overview', view: overview },
  map: { title: 'Map', view: map },
  services: { title: 'Services', view: services },
  backends: { title: 'Backends', view: backends, alarm: (s) => s.backends.down > 0 && `${count(s.backends.down)} down` },
  backend: { title: 'Backend', view: backend, below: 'backends' },
  connections: { title: 'Connections', view: connections },
  errors: { title: 'Errors', view: errors },
  events: { title: 'Events', view: events },
  orders: { title: 'Orders', view: orders },
  sources: { title: 'Discovery', view: sources, alarm: (s) => s.sources && s.sources.outcomes.failed! > 0 && `${count(s.sources.outcomes.failed)} failed` },
  certificates: { title: 'Certificates', view: certificates },
  cluster: { title: 'Cluster', view: cluster, alarm: (s) => s.cluster && s.cluster.members.failed! > 0 && `${count(s.cluster.members.failed)} failed` },
  configuration: { title: 'Configuration', view: configuration, alarm: (s) => !s.reloads.last.ok && 'refused' },
});
