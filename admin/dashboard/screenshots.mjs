// Takes screenshots of the built dashboard. It runs three weir nodes with sample servers and traffic on loopback.
//
//   npm run screenshots               updates the picture in the manual
//   npm run screenshots -- DIRECTORY  writes every page there, light and dark, 1440 and 390 pixels wide
//
// It needs chromium, openssl and bin/weir, or the binary that WEIR names. The page comes from dist, not from the binary.
// EXTRA_SERVICES adds that many idle services, to show a large configuration.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import http from 'node:http';
import net from 'node:net';
import os from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const here = import.meta.dirname;
const directory = process.argv[2];
const temp = fs.mkdtempSync(path.join(os.tmpdir(), 'weir-screenshots-'));
const children = [];
process.on('exit', () => {
  for (const child of children) child.kill('SIGKILL');
  fs.rmSync(temp, { recursive: true, force: true, maxRetries: 5 });
});
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));

async function listen(server) {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `127.0.0.1:${server.address().port}`;
}

/** Returns an address on which nothing listens, for each name. */
async function freeAddresses(...names) {
  const servers = names.map(() => net.createServer());
  const addresses = await Promise.all(servers.map(listen));
  for (const server of servers) server.close();
  return Object.fromEntries(names.map((name, i) => [name, addresses[i]]));
}

/** A load balancer with one sample server for each behavior: ok, down or flaky. */
async function pool(...behaviors) {
  const serve = (behavior) => (request, response) => {
    if (request.url === '/healthz') return response.writeHead(behavior === 'down' ? 503 : 200).end();
    response.statusCode = behavior === 'flaky' && Math.random() < 0.3 ? 500 : 200;
    setTimeout(() => response.end('x'.repeat(4000)), 3 + 40 * Math.random() ** 4);
  };
  const addresses = await Promise.all(behaviors.map((b) => listen(http.createServer(serve(b)))));
  return { loadBalancer: { servers: addresses.map((a) => ({ url: `http://${a}` })), healthCheck: { path: '/healthz', interval: '1s' } } };
}

async function sampleConfiguration() {
  const [certFile, keyFile, serverList] = ['shop.crt', 'shop.key', 'search.json'].map((name) => path.join(temp, name));
  const subject = ['-subj', '/CN=Example CA', '-addext', 'subjectAltName=DNS:shop.example.com,DNS:api.example.com'];
  execFileSync('openssl', ['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-days', '80', ...subject, '-out', certFile, '-keyout', keyFile], { stdio: 'ignore' });
  fs.writeFileSync(serverList, JSON.stringify([{ address: new URL((await pool('ok')).loadBalancer.servers[0].url).host }]));
  const route = (rule, service, ...middlewares) => ({ rule, service, middlewares, entryPoints: ['web'] });
  const routers = {
    shop: route('Host(`shop.example.com`)', 'shop', 'public'),
    'shop-tls': { ...route('Host(`shop.example.com`)', 'shop', 'public'), entryPoints: ['websecure'], tls: {} },
    checkout: route('Host(`pay.example.com`)', 'checkout', 'security-headers'),
    api: route('Host(`api.example.com`)', 'api', 'rate-limit'),
    search: route('Host(`search.example.com`)', 'search'),
  };
  const services = {
    shop: await pool('ok', 'ok', 'down'),
    checkout: await pool('ok', 'flaky'),
    api: { weighted: { services: [{ name: 'api-stable', weight: 9 }, { name: 'api-canary', weight: 1 }] } },
    'api-stable': await pool('ok', 'ok'),
    'api-canary': await pool('ok'),
    search: { loadBalancer: { discovery: [{ file: { path: serverList } }] } },
  };
  for (let i = 1; i <= Number(process.env.EXTRA_SERVICES ?? 0); i++) {
    routers[`tenant-${i}`] = route(`Host(\`tenant-${i}.example.com\`)`, `tenant-${i}`);
    services[`tenant-${i}`] = { loadBalancer: { servers: services['api-stable'].loadBalancer.servers } };
  }
  const middlewares = {
    public: { chain: { middlewares: ['security-headers', 'compress'] } },
    'security-headers': { headers: { frameDeny: true, stsSeconds: 31536000 } },
    compress: { compress: {} },
    'rate-limit': { rateLimit: { average: 1000, burst: 2000 } },
    'office-only': { ipAllowList: { sourceRange: ['192.0.2.0/24'] } },
  };
  const database = await listen(net.createServer((socket) => socket.on('error', () => {}).pipe(socket)));
  const tcp = {
    routers: { postgres: { rule: 'HostSNI(`*`)', service: 'postgres', entryPoints: ['postgres'] } },
    services: { postgres: { loadBalancer: { servers: [{ address: database }] } } },
  };
  return { http: { routers, services, middlewares }, tcp, tls: { certificates: [{ certFile, keyFile }] }, engine: { loops: 1 } };
}

/** Starts a node, and returns its addresses once it is ready. */
async function startNode(node, common, first) {
  const at = await freeAddresses('web', 'websecure', 'postgres', 'admin', 'gossip');
  const entryPoints = Object.fromEntries(['web', 'websecure', 'postgres'].map((name) => [name, { address: at[name] }]));
  const cluster = { name: 'prod', node, bind: at.gossip, join: [(first ?? at).gossip] };
  const state = fs.mkdtempSync(path.join(temp, node));
  const file = path.join(state, 'weir.yaml');
  fs.writeFileSync(file, JSON.stringify({ ...common, entryPoints, cluster, admin: { address: at.admin }, log: { level: 'error' } }));
  const child = spawn(process.env.WEIR ?? path.join(here, '../../bin/weir'), ['run', file], { stdio: 'inherit', env: { ...process.env, STATE_DIRECTORY: state } });
  children.push(child);
  while (!(await fetch(`http://${at.admin}/readyz`).catch(() => {}))?.ok) {
    if (child.exitCode !== null) throw new Error(`node ${node} has exited`);
    await sleep(100);
  }
  return at;
}

function sendTraffic(nodes) {
  const perTick = { shop: 4, api: 2, pay: 1, search: 0.3, unknown: 0.02 };
  setInterval(() => {
    const at = nodes[Math.floor(Math.random() ** 2 * nodes.length)];
    for (const [name, n] of Object.entries(perTick)) {
      for (let i = Math.random(); i < n * (1 + Math.sin(Date.now() / 4000) / 3); i++) {
        const options = { method: name === 'pay' ? 'POST' : 'GET', headers: { host: `${name}.example.com` } };
        http.request(`http://${at.web}/items/${Math.floor(Math.random() * 1000)}`, options, (response) => response.resume()).on('error', () => {}).end();
      }
    }
    const [host, port] = at.postgres.split(':');
    const socket = net.connect(port, host).on('error', () => {});
    if (Math.random() < 0.9) socket.end('SELECT 1');
    else setTimeout(() => socket.end(), 20_000);
    socket.resume();
  }, 50);
}

/** Serves dist, and passes the API on to a node. */
function servePage(admin) {
  const types = { '.html': 'text/html', '.js': 'text/javascript', '.css': 'text/css', '.svg': 'image/svg+xml' };
  const serve = (request, response) => {
    if (request.url.startsWith('/api/')) return http.get(`http://${admin}${request.url}`, (r) => r.pipe(response.writeHead(r.statusCode, r.headers)));
    const file = path.join(here, 'dist', request.url === '/' ? 'index.html' : `dashboard/${path.basename(request.url)}`);
    response.writeHead(200, { 'Content-Type': types[path.extname(file)] }).end(fs.readFileSync(file));
  };
  return listen(http.createServer(serve));
}

/** Starts Chromium with one page, and returns functions that send DevTools commands to that page and close the browser. */
async function openBrowser() {
  const flags = ['--headless=new', '--remote-debugging-pipe', '--disable-gpu', '--disable-dev-shm-usage', '--no-first-run', '--disable-background-networking', '--disable-component-update', '--hide-scrollbars'];
  if (process.getuid() === 0) flags.push('--no-sandbox'); // Chromium does not start as root otherwise
  const browser = spawn('chromium', [...flags, `--user-data-dir=${temp}/chromium`], { stdio: ['ignore', 'ignore', 'ignore', 'pipe', 'pipe'] });
  children.push(browser);
  const waiting = [];
  let received = '';
  let sessionId;
  browser.stdio[4].setEncoding('utf8').on('data', (data) => {
    const messages = (received + data).split('\0');
    received = messages.pop();
    for (const message of messages.map((m) => JSON.parse(m))) waiting[message.id]?.(message);
  });
  const send = (method, params = {}) =>
    new Promise((resolve, reject) => {
      const id = waiting.push((m) => (m.error || m.result.exceptionDetails ? reject(new Error(JSON.stringify(m))) : resolve(m.result))) - 1;
      browser.stdio[3].write(`${JSON.stringify({ id, method, params, sessionId })}\0`);
    });
  const { targetId } = await send('Target.createTarget', { url: 'about:blank' });
  ({ sessionId } = await send('Target.attachToTarget', { targetId, flatten: true }));
  const close = async () => {
    browser.stdio[3].end(); // Chromium ends when its pipe does
    await once(browser, 'exit');
  };
  return { send, close };
}

const common = await sampleConfiguration();
const first = await startNode('lb-1', common);
const nodes = [first, ...(await Promise.all(['lb-2', 'lb-3'].map((node) => startNode(node, common, first))))];
sendTraffic(nodes);
const warmedUp = sleep(12_000); // until the nodes have shared their rates
const [address, { send, close }] = await Promise.all([servePage(first.admin), openBrowser()]);
const evaluate = async (expression) => (await send('Runtime.evaluate', { expression, returnByValue: true })).result.value;

async function open(page) {
  await evaluate(`document.querySelector('#content h1')?.remove()`);
  await send('Page.navigate', { url: `http://${address}/#/${page}` });
  for (let tries = 0; !(await evaluate(`!!document.querySelector('#content h1')`)); tries++) {
    if (tries === 200) throw new Error(`${page}: ${await evaluate('document.body.innerText')}`);
    await sleep(25);
  }
}

const resize = (width) => send('Emulation.setDeviceMetricsOverride', { width, height: 600, deviceScaleFactor: 1, mobile: false });

async function capture(file, scheme) {
  await send('Emulation.setEmulatedMedia', { features: [{ name: 'prefers-color-scheme', value: scheme }] });
  const [width, height] = await evaluate('[document.documentElement.scrollWidth, Math.min(document.body.scrollHeight, 2400)]');
  const { data } = await send('Page.captureScreenshot', { clip: { x: 0, y: 0, width, height, scale: 1 }, captureBeyondViewport: true, optimizeForSpeed: !!directory });
  fs.writeFileSync(file, data, 'base64');
}

await warmedUp;
if (directory) {
  const post = (command, body) => fetch(`http://${first.admin}/api/v1/${command}`, { method: 'POST', body: JSON.stringify({ ...body, by: 'alice' }) });
  const hostOf = (service, i) => new URL(common.http.services[service].loadBalancer.servers[i].url).host;
  await Promise.all([post('hold', { service: 'search', for: '10m' }), post('drain', { service: 'api-stable', backend: hostOf('api-stable', 0) })]);
  const pages = ['map', 'map/service/http/api', 'routers', 'router/http/shop-tls', 'middlewares', 'middleware/http/security-headers', 'services', 'servers', 'connections', 'errors', 'events', 'overrides'];
  pages.push('discovery', 'certificates', 'configuration', 'configuration?q=api', 'cluster', 'service/http/checkout', `server/http/checkout/${hostOf('checkout', 1)}`, '');
  fs.mkdirSync(directory, { recursive: true });
  for (const width of [1440, 390]) {
    await resize(width);
    for (const page of pages) {
      await open(page);
      if (page === 'errors') await evaluate(`document.querySelector('[aria-expanded=false][aria-label=Samples]')?.click()`);
      const name = page.replace(/\/127.*/, '').replace(/\W+/g, '-') || 'overview';
      for (const scheme of ['light', 'dark']) await capture(path.join(directory, `${name}-${width}-${scheme}.png`), scheme);
    }
  }
} else {
  await resize(1440);
  await open('map');
  await capture(path.join(here, '../../docs/reference/dashboard.png'), 'light');
}
await close();
process.exit(0);
