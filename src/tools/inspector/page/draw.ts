/**
 * Like `replaceChildren`, but changes only what differs, so that focus, selection and scrolling stay. An old node takes
 * the place of a new one with the same name and key, so a handler must not refer to the element that it was made with.
 */
export function draw(parent: Element, ...children: readonly (Node | string)[]): void {
  const unused = new Map<string, ChildNode[]>();
  for (const old of parent.childNodes) unused.set(idOf(old), [...(unused.get(idOf(old)) ?? []), old]);
  const nodes = children.map((child) => {
    const node = typeof child === 'string' ? document.createTextNode(child) : child;
    const old = unused.get(idOf(node))?.shift();
    if (old !== undefined) copy(node, old);
    return old ?? node;
  });
  for (const old of [...unused.values()].flat()) old.remove();
  let next = parent.firstChild;
  for (const node of nodes) {
    // A node that is moved loses its focus and selection, so move the others around it.
    const isLater = next?.compareDocumentPosition(node) === Node.DOCUMENT_POSITION_FOLLOWING;
    if (node === next || (isLater && isInUse(node))) next = node.nextSibling;
    else parent.insertBefore(node, next);
  }
}

/** Gives an item of a list the key by which `draw` finds it again. */
export function keyed<E extends HTMLElement>(key: string | number, element: E): E {
  element.dataset['key'] = String(key);
  return element;
}

/** Shows a value in a control. Text that the user is typing there stays, unless the value has changed. */
export function fill(control: HTMLInputElement | HTMLSelectElement, value: string): void {
  if (control !== document.activeElement || value !== control.dataset['filled']) control.value = value;
  control.dataset['filled'] = value;
}

/** True if a node has the focus, or selected text. */
export function isInUse(node: Node): boolean {
  return node.contains(document.activeElement) || hasSelectedText(node);
}

function hasSelectedText(node: Node): boolean {
  const selection = getSelection();
  return selection?.type === 'Range' && selection.containsNode(node, true);
}

function idOf(node: Node): string {
  return `${node.nodeName} ${node instanceof HTMLElement ? (node.dataset['key'] ?? '') : ''}`;
}

function copy(from: Node, to: Node): void {
  if (to.nodeValue !== from.nodeValue) to.nodeValue = from.nodeValue;
  if (!(from instanceof Element && to instanceof Element)) return;
  for (const name of to.getAttributeNames()) if (!from.hasAttribute(name)) to.removeAttribute(name);
  for (const { name, value } of from.attributes) if (to.getAttribute(name) !== value) to.setAttribute(name, value);
  if (from instanceof HTMLElement) Object.assign(to, { onclick: from.onclick, onkeydown: from.onkeydown });
  draw(to, ...from.childNodes);
}
