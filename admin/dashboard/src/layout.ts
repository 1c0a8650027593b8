// Places the nodes of a directed graph, in columns for wide screens and as an indented tree for narrow ones.
// Horizontal positions are percent of the width, and vertical positions are pixels.

export interface Edge<N> {
  from: N;
  to: N;
}

export interface Layout<N, E> {
  height: number;
  boxes: { node: N; key: string; left: number; width: number; top: number }[];
  /** SVG paths. */
  paths: { edge: E; d: string }[];
}

interface Placed {
  id: string;
  column: number;
}

/** Must equal the height of .node in style.css. */
const nodeHeight = 42;
const gap = 8;

/** A node, or a place where an edge passes through a column. */
interface Slot {
  height: number;
  /** Of the centre. */
  y: number;
  left: Slot[];
  right: Slot[];
}

const mean = (slots: Slot[]) => slots.reduce((sum, s) => sum + s.y, 0) / slots.length;

/** The left edge and the width of a column. */
export function columnBounds(column: number, columns: number): { left: number; width: number } {
  const space = 0.34; // between two columns, relative to their width
  const width = 100 / (columns + (columns - 1) * space);
  return { left: column * width * (1 + space), width };
}

/** A layered layout. Every edge must lead to a later column. */
export function layered<N extends Placed, E extends Edge<N>>(nodes: N[], edges: E[], count: number): Layout<N, E> {
  let columns = Array.from({ length: count }, (): Slot[] => []);
  const add = (column: number, height: number): Slot => {
    const slot = { height, y: 0, left: [], right: [] };
    columns[column]!.push(slot);
    return slot;
  };
  const slots = new Map(nodes.map((n) => [n, add(n.column, nodeHeight)]));
  const chains = edges.map(({ from, to }) => {
    const chain = [slots.get(from)!];
    for (let column = from.column + 1; column <= to.column; column++) {
      const next = column === to.column ? slots.get(to)! : add(column, 6);
      chain.at(-1)!.right.push(next);
      next.left.push(chain.at(-1)!);
      chain.push(next);
    }
    return chain;
  });
  // Of two equally good orders, take the one that is nearer to the given order of the second column, which has problems first.
  const given = columns[1]!;
  const moved = (order: Slot[][]) => order[1]!.reduce((sum, slot, i) => sum + Math.abs(given.indexOf(slot) - i), 0);
  const candidates = [columns, columns.with(0, columns[0]!.toReversed())].map((start) => reduceCrossings(start.map((c) => [...c])));
  columns = candidates.sort((a, b) => a.crossings - b.crossings || moved(a.columns) - moved(b.columns))[0]!.columns;
  const height = align(columns);

  const paths = edges.map((edge, i) => {
    let d = '';
    chains[i]!.forEach((slot, step, chain) => {
      const { left, width } = columnBounds(edge.from.column + step, count);
      const middle = left - (columnBounds(1, count).left - width) / 2;
      if (step === 0) d += `M${left + width},${slot.y}`;
      else d += `C${middle},${chain[step - 1]!.y} ${middle},${slot.y} ${left},${slot.y}`;
      if (step > 0 && step < chain.length - 1) d += `h${width}`;
    });
    return { edge, d };
  });
  return { height, paths, boxes: nodes.map((node) => ({ node, key: node.id, ...columnBounds(node.column, count), top: slots.get(node)!.y - nodeHeight / 2 })) };
}

/** Sorts each column by the mean position of its neighbours, back and forth, and returns the order with the fewest crossings. */
function reduceCrossings(columns: Slot[][]): { columns: Slot[][]; crossings: number } {
  const number = (column: Slot[]) => column.forEach((slot, i) => (slot.y = i));
  columns.forEach(number);
  let best = { columns, crossings: Infinity };
  for (let sweep = 0; sweep < 16 && best.crossings > 0; sweep++) {
    const side = sweep % 2 ? 'right' : 'left';
    for (const column of sweep % 2 ? columns.toReversed() : columns) {
      // Slots without a neighbour on that side keep their places.
      const linked = column.filter((s) => s[side].length > 0).sort((a, b) => mean(a[side]) - mean(b[side]));
      column.forEach((s, i) => s[side].length > 0 && (column[i] = linked.shift()!));
      number(column);
    }
    const crossings = countCrossings(columns);
    if (crossings < best.crossings) best = { columns: columns.map((c) => [...c]), crossings };
  }
  return best;
}

function countCrossings(columns: Slot[][]): number {
  let crossings = 0;
  for (const column of columns) {
    const ends: number[] = [];
    for (const slot of column) {
      for (const to of slot.right) for (const end of ends) if (end > to.y) crossings++;
      ends.push(...slot.right.map((to) => to.y));
    }
  }
  return crossings;
}

/** Sets the vertical positions, outward from the tallest column, and returns the height of the whole. */
function align(columns: Slot[][]): number {
  const heights = columns.map((column) => column.reduce((sum, s) => sum + s.height + gap, 0));
  const height = Math.max(...heights);
  const tallest = heights.indexOf(height);
  for (let i = tallest; i < columns.length; i++) place(columns[i]!, 'left', height - heights[i]!);
  for (let i = tallest - 1; i >= 0; i--) place(columns[i]!, 'right', height - heights[i]!);
  return height;
}

/** Moves slots down by at most spare pixels, as near to their neighbours as their order allows. */
function place(column: Slot[], side: 'left' | 'right', spare: number): void {
  // A run is a sequence of slots that touch and so move together, by the mean of the shifts that they need.
  const runs: { slots: Slot[]; shift: number }[] = [];
  let top = 0;
  for (const slot of column) {
    slot.y = top + slot.height / 2;
    top += slot.height + gap;
    let run = { slots: [slot], shift: slot[side].length > 0 ? mean(slot[side]) - slot.y : (runs.at(-1)?.shift ?? 0) };
    while (runs.length > 0 && runs.at(-1)!.shift > run.shift) {
      const above = runs.pop()!;
      const slots = [...above.slots, ...run.slots];
      run = { slots, shift: (above.shift * above.slots.length + run.shift * run.slots.length) / slots.length };
    }
    runs.push(run);
  }
  for (const run of runs) for (const slot of run.slots) slot.y += Math.round(Math.min(Math.max(run.shift, 0), spare));
}

/** A tree with one node per row. A node with several parents is repeated, but its children are shown only once. */
export function indented<N extends Placed, E extends Edge<N>>(nodes: N[], edges: E[]): Layout<N, E> {
  const indent = 7;
  const out: Layout<N, E> = { height: 0, boxes: [], paths: [] };
  const seen = new Set<N>();
  const visit = (node: N, key: string, left: number) => {
    const top = out.height;
    out.boxes.push({ node, key, left, width: 100 - left, top });
    out.height += nodeHeight + gap;
    if (seen.has(node)) return;
    seen.add(node);
    for (const edge of edges.filter((e) => e.from === node)) {
      const inner = Math.min(left + indent, 6 * indent);
      out.paths.push({ edge, d: `M${inner - indent / 2},${top + nodeHeight}V${out.height + nodeHeight / 2 - 12}q0,12 ${indent / 2},12` });
      visit(edge.to, `${node.id} ${edge.to.id}`, inner);
    }
  };
  for (const node of nodes) if (!edges.some((e) => e.to === node)) visit(node, node.id, 0);
  out.paths.reverse(); // shorter edges cover the longer edges of the same parent
  return out;
}
