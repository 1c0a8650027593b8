import { h, type Child, type Item } from '../dom';
import { amount, plain, text } from '../format';
import { fetchGraph, routesPerPage, type Graph, type GraphEdge, type GraphNode, type Selection } from '../graph';
import { columnBounds, indented, layered } from '../layout';
import { choice, filter, heading, levelOf, mark, nothing, pager, windowChoice } from '../parts';
import { link, type Place } from '../place';
import { narrow, redraw, type View } from '../shell';

/** The id of the node that has the pointer or the keyboard focus. */
let highlighted = '';
addEventListener('hashchange', () => (highlighted = ''));

function highlight(id: string): void {
  highlighted = id;
  requestAnimationFrame(redraw); // not at once: a redraw that removes the focused node also causes a blur event
}

/** The edges on all paths through a node. */
function pathsThrough(node: GraphNode, edges: GraphEdge[]): Set<GraphEdge> {
  const found = new Set<GraphEdge>();
  for (const [near, far] of [['from', 'to'], ['to', 'from']] as const) {
    const reached = new Set([node]);
    for (const n of reached) {
      for (const e of edges.filter((e) => e[near] === n)) {
        found.add(e);
        reached.add(e[far]);
      }
    }
  }
  return found;
}

function columnTitles(columns: number): Item {
  const title = (words: string, column: number) => h('span', { style: { left: `${columnBounds(column, columns).left}%` } }, words);
  return h('div', { class: 'columns', 'aria-hidden': 'true' }, title('Entrypoints', 0), title('Routers', 1), title('Services', 2), title('Servers', columns - 1));
}

function drawGraph(g: Graph): Item {
  const layout = narrow.matches ? indented(g.nodes, g.edges) : layered(g.nodes, g.edges, g.columns);
  const focus = g.nodes.find((n) => n.id === highlighted);
  const lit = focus && pathsThrough(focus, g.edges);
  const litNodes = lit && new Set([focus, ...[...lit].flatMap((e) => [e.from, e.to])]);
  const most = Math.max(1, ...g.edges.map((e) => e.load));

  const edge = (e: GraphEdge, d: string) => {
    const classes = ['edge', levelOf(e.to.state), e.load === 0 && (e.spare || !e.to.busy || e.from.busy === false) && 'quiet', lit && !lit.has(e) && 'dim'];
    return h('path', { d, class: classes.filter(Boolean).join(' '), 'stroke-width': (1.5 + (narrow.matches ? 4 : 9) * Math.sqrt(e.load / most)).toFixed(1) });
  };
  const box = ({ node: n, key, left, width, top }: (typeof layout.boxes)[number]) =>
    h(
      'a',
      {
        key,
        href: n.href,
        class: `node ${n.kind} ${levelOf(n.state)}${litNodes && !litNodes.has(n) ? ' dim' : ''}`,
        style: { left: `${left}%`, width: `${width}%`, top: `${top}px` },
        title: plain([n.name, n.details, n.reason].filter(Boolean).join('\n').slice(0, 1000).replaceAll('\n', ' – ')),
        'aria-label': plain(`${n.kind} ${n.name}: ${n.details}`),
        'aria-current': n.id === g.selected && 'true',
        onmouseenter: () => highlight(n.id),
        onfocus: () => highlight(n.id),
        onmouseleave: () => highlight(''),
        onblur: () => highlight(''),
      },
      h('span', null, mark(n.state, ''), text(n.name, 80)),
      h('small', null, narrow.matches && n.kind !== 'server' && `${n.kind} · `, text(n.details, 120)),
    );
  // The keyboard moves through each column from top to bottom.
  const boxes = narrow.matches ? layout.boxes : layout.boxes.toSorted((a, b) => a.left - b.left || a.top - b.top);
  return h(
    'div',
    { class: 'card map', key: 'map' },
    !narrow.matches && columnTitles(g.columns),
    h(
      'div',
      { class: 'graph', key: 'graph', style: { height: `${layout.height}px` } },
      h('svg', { viewBox: `0 0 100 ${layout.height}`, preserveAspectRatio: 'none', 'aria-hidden': 'true' }, layout.paths.map((p) => edge(p.edge, p.d))),
      boxes.map(box),
    ),
    h('p', { class: 'key' }, mark('up', 'healthy'), mark('warning', 'impaired'), mark('down'), mark('held', 'held or draining'), h('span', null, 'Thicker lines carry more traffic; dashed lines carry none.')),
  );
}

/** Fetches the paths through an object, and returns a function that draws them. */
export async function fetchMap(selection: Selection, place: Place): Promise<() => Child> {
  const build = await fetchGraph(selection, place);
  return () => {
    const g = build();
    return [
      g.nodes.length > 0 ? drawGraph(g) : nothing('No route matches.'),
      g.omitted > 0 && h('p', { class: 'note' }, `The map omits ${amount(g.omitted, 'more service')}. The Services page lists all of them.`),
      pager(place, g.routes, routesPerPage),
    ];
  };
}

export const map: View = async (place) => {
  const [, kind = '', first = '', second = ''] = place.path;
  const selection = kind === 'entrypoint' ? { kind, protocol: '', name: first } : { kind, protocol: first, name: second };
  const draw = await fetchMap(selection, place);
  return () => [
    heading(
      'Map',
      filter(place, 'q', 'Search'),
      choice(place, 'problems', 'Routes', [['', 'all'], ['only', 'with problems']]),
      choice(place, 'servers', 'Servers', [['', 'automatic'], ['expanded', 'expanded'], ['collapsed', 'collapsed']]),
      windowChoice(redraw),
    ),
    kind &&
      h(
        'p',
        { class: 'banner selection', key: 'selection' },
        h('span', null, `Paths through ${plain(kind)} `, h('strong', null, text(selection.name))),
        kind !== 'entrypoint' && h('a', { href: link([kind, selection.protocol, selection.name]) }, 'Details'),
        h('a', { href: link(['map'], { servers: place.query.servers ?? '' }) }, 'Show all'),
      ),
    draw(),
  ];
};
