// Pages are trees of plain data; patch changes the document until it looks like them. Strings only ever become text nodes and
// attributes, so no name from a client or from the configuration can become markup.

/** An element to show. */
export interface Item {
  tag: string;
  props: Props;
  children: (Item | string)[];
}

export interface Props {
  /** Names the element among its siblings, so that it keeps its state when they change their order. */
  key?: string;
  /** Set through the CSS object model, because the content security policy forbids style attributes. */
  style?: Partial<CSSStyleDeclaration>;
  /** Names that begin with "on" are event handlers, all others attributes. */
  [name: string]: unknown;
}

export type Child = Item | string | number | false | null | undefined | Child[];

export function h(tag: string, props: Props | null, ...children: Child[]): Item {
  return { tag, props: props ?? {}, children: flat(children) };
}

function flat(children: Child[]): (Item | string)[] {
  return children.flatMap((c) => {
    if (Array.isArray(c)) return flat(c);
    if (c === false || c === null || c === undefined || c === '') return [];
    return [typeof c === 'number' ? String(c) : c];
  });
}

/** What each element shows. */
const shown = new WeakMap<Element, Item>();

/** Makes the children of an element look like these. The focus stays where it is. */
export function patch(parent: Element, ...children: Child[]): void {
  const focused = document.activeElement as HTMLElement | null;
  patchChildren(parent, flat(children));
  if (!focused || focused === document.activeElement) return;
  // Moving an element takes the focus from it. If it is gone, the keyboard goes on from the content.
  (focused.isConnected ? focused : document.getElementById('content'))?.focus({ preventScroll: true });
}

function patchChildren(parent: Element, items: (Item | string)[]): void {
  const wanted = new Set(items.map((item) => (typeof item === 'string' ? undefined : item.props.key)));
  const keyed = new Map<string, Element>();
  // Iterate over a copy: children is a live collection, and the loop removes elements.
  for (const element of Array.from(parent.children)) {
    const key = shown.get(element)?.props.key;
    if (key === undefined) continue;
    if (wanted.has(key)) keyed.set(key, element);
    else element.remove();
  }
  let at = parent.firstChild;
  for (const item of items) {
    if (typeof item === 'string') {
      if (at instanceof Text) {
        if (at.data !== item) at.data = item;
        at = at.nextSibling;
      } else {
        parent.insertBefore(document.createTextNode(item), at);
      }
      continue;
    }
    const element = present(item, at, keyed) ?? create(item.tag);
    if (element === at) at = at.nextSibling;
    else parent.insertBefore(element, at);
    update(element as HTMLElement, item);
  }
  while (at) {
    const next = at.nextSibling;
    at.remove();
    at = next;
  }
}

function create(tag: string): Element {
  return tag === 'svg' || tag === 'path' ? document.createElementNS('http://www.w3.org/2000/svg', tag) : document.createElement(tag);
}

/** Returns the element that can become the item. */
function present(item: Item, at: ChildNode | null, keyed: Map<string, Element>): Element | undefined {
  if (item.props.key !== undefined) {
    const element = keyed.get(item.props.key);
    return element?.localName === item.tag ? element : undefined;
  }
  const free = at instanceof Element && at.localName === item.tag && shown.get(at)?.props.key === undefined;
  return free ? at : undefined;
}

function update(element: HTMLElement, item: Item): void {
  const before = shown.get(element)?.props ?? {};
  for (const name in before) if (!(name in item.props)) set(element, name, undefined);
  for (const name in item.props) if (item.props[name] !== before[name]) set(element, name, item.props[name]);
  shown.set(element, item);
  patchChildren(element, item.children);
  // After the children: a select has its options now. What somebody is typing stays. A field with defaultValue instead of
  // value keeps its text when it loses the focus.
  if ('value' in item.props && element !== document.activeElement) (element as HTMLInputElement).value = String(item.props.value);
}

function set(element: HTMLElement, name: string, value: unknown): void {
  if (name === 'key' || name === 'value') return;
  if (name === 'defaultValue') Object.assign(element, { defaultValue: value ?? '' });
  else if (name.startsWith('on')) Object.assign(element, { [name]: value ?? null });
  else if (name === 'style') Object.assign(element.style, { cssText: '' }, value);
  else if (value === true) element.setAttribute(name, '');
  else if (typeof value === 'string' || typeof value === 'number') element.setAttribute(name, String(value));
  else element.removeAttribute(name);
}

/** Returns the text fields of a form by name, without surrounding white space. */
export function formValues(form: HTMLFormElement): Record<string, string> {
  const values: Record<string, string> = {};
  for (const [name, value] of new FormData(form)) if (typeof value === 'string') values[name] = value.trim();
  return values;
}
