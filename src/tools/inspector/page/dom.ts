/** Creates an element with properties and children. Text is always text: nothing here parses HTML. */
export function h<N extends keyof HTMLElementTagNameMap>(
  name: N,
  properties: Partial<HTMLElementTagNameMap[N]> = {},
  ...children: readonly (Node | string)[]
): HTMLElementTagNameMap[N] {
  const element = Object.assign(document.createElement(name), properties);
  element.append(...children);
  return element;
}

type Children = string | readonly (Node | string)[];

/** A button with a label, and `title` as its tooltip. */
export function button(label: Children, title: string, onclick: () => void): HTMLButtonElement {
  return h('button', { type: 'button', title, onclick }, ...(typeof label === 'string' ? [label] : label));
}

/** A button that looks like a link. */
export function link(label: Children, title: string, onclick: () => void): HTMLButtonElement {
  return Object.assign(button(label, title, onclick), { className: 'link' });
}

/** Text that matters less than what is around it. */
export function dim(...children: readonly (Node | string)[]): HTMLElement {
  return h('span', { className: 'dim' }, ...children);
}

const SVG = 'http://www.w3.org/2000/svg';

export function svg(
  name: string,
  attributes: Readonly<Record<string, string>>,
  ...children: readonly (Node | string)[]
): Element {
  const element = document.createElementNS(SVG, name);
  for (const [key, value] of Object.entries(attributes)) element.setAttribute(key, value);
  element.append(...children);
  return element;
}

const ICONS = {
  back: 'M10 3.5 5.5 8l4.5 4.5',
  forward: 'M6 3.5 10.5 8 6 12.5',
  play: 'M5 3.2 12 8l-7 4.8z',
  pause: 'M5.5 3.5v9M10.5 3.5v9',
  close: 'm4 4 8 8m0-8-8 8',
} as const;

/** A button with an icon, whose label is read aloud and shown as a tooltip. */
export function iconButton(icon: keyof typeof ICONS, label: string, onclick: () => void): HTMLButtonElement {
  const element = h('button', { type: 'button', className: 'icon', onclick });
  setIcon(element, icon, label);
  return element;
}

export function setIcon(element: HTMLButtonElement, icon: keyof typeof ICONS, label: string): void {
  Object.assign(element, { title: label, ariaLabel: label.replace(/ \(.*/, '') });
  element.replaceChildren(svg('svg', { viewBox: '0 0 16 16' }, svg('path', { d: ICONS[icon] })));
}

/** A small line chart without axes. */
export function sparkline(values: readonly number[], label: string): Element {
  const low = Math.min(0, ...values);
  const high = Math.max(1, ...values);
  const points = values.map((value, i) => {
    const x = (i * 100) / Math.max(1, values.length - 1);
    return `${x.toFixed(1)},${(19 - ((value - low) / (high - low)) * 18).toFixed(1)}`;
  });
  const line = svg('polyline', { points: points.join(' ') });
  return svg(
    'svg',
    { viewBox: '0 0 100 20', class: 'spark', preserveAspectRatio: 'none', role: 'img', 'aria-label': label },
    line,
  );
}

export function countOf(count: number, one: string, many = `${one}s`): string {
  return `${formatNumber(count)} ${count === 1 ? one : many}`;
}

export function formatNumber(value: number): string {
  return value.toLocaleString('en', { maximumSignificantDigits: 17 });
}

export function formatBytes(bytes: number): string {
  const units = ['B', 'KiB', 'MiB', 'GiB'];
  const unit = bytes < 1024 ? 0 : Math.min(3, Math.floor(Math.log2(bytes) / 10));
  return `${(bytes / 1024 ** unit).toFixed(unit === 0 ? 0 : 1)} ${units[unit]}`;
}
