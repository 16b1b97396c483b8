import type { BatchLine, Fields, FieldChange, RowLink, Shown, ShownRow } from '../answers.js';
import { countOf, dim, formatNumber, h, link } from './dom.js';

/**
 * Characters that cannot be seen, or that change what is seen around them: controls, lone surrogates, marks of
 * direction (Unicode, UAX #9), and spaces without width.
 */
const HIDDEN = /([\p{Cc}\p{Cs}\u061c\u200b\u200e\u200f\u2028-\u202e\u2060-\u2069\ufeff])/u;

/** Renders stored text, with invisible characters shown as escape sequences. */
export function textNodes(text: string, keepsLines = false): readonly Node[] {
  return text.split(HIDDEN).flatMap((part, i): readonly Node[] => {
    if (part === '') return [];
    if (i % 2 === 0 || (keepsLines && /[\n\t]/.test(part))) return [document.createTextNode(part)];
    const known = { '\n': '\\n', '\t': '\\t', '\r': '\\r' }[part];
    const code = part.charCodeAt(0).toString(16).padStart(4, '0');
    return [h('span', { className: 'escape', title: `character U+${code.toUpperCase()}` }, known ?? `\\u${code}`)];
  });
}

/** A value in one line. `quotes` tells text from other values where its type is not obvious. */
export function valueNode(value: Shown | undefined, quotes = false): Node {
  if (value === undefined) return dim('missing');
  if (value === null || typeof value === 'boolean' || typeof value === 'number')
    return h('span', { className: value === null ? 'dim' : 'scalar' }, String(value));
  if (typeof value === 'string') return textValue(value, quotes);
  if ('text' in value) {
    const node = textValue(value.text, quotes);
    if (value.from !== undefined) node.prepend(dim('… '));
    node.append(dim(`${endsEarly(value, value.text.length) ? ' …' : ','} ${countOf(value.length, 'character')}`));
    return node;
  }
  if ('date' in value) return timeNode(value.date);
  if ('special' in value) return h('span', { className: 'scalar' }, ...textNodes(value.special));
  if (!('bytes' in value)) return manyNode(value);
  const start = value.from === undefined ? '' : '…';
  const end = endsEarly(value, value.bytes.length / 2) ? '…' : '';
  return dim(`${formatNumber(value.length)} bytes ${start}${value.bytes}${end}`);
}

function endsEarly({ from = 0, length }: { readonly from?: number; readonly length: number }, shown: number): boolean {
  return from + shown < length;
}

function textValue(text: string, quotes: boolean): HTMLElement {
  const quote = quotes ? ['"'] : [];
  return h(
    'bdi',
    { className: text === '' ? 'text dim' : 'text' },
    ...(text === '' ? ['""'] : [...quote, ...textNodes(text), ...quote]),
  );
}

function manyNode(
  value: Extract<Shown, { readonly length: number } & ({ readonly list: unknown } | { readonly fields: unknown })>,
): Node {
  const isList = 'list' in value;
  const items = isList
    ? value.list.map((item) => [valueNode(item, true)])
    : value.fields.map(([name, item]) => [dim(...textNodes(name), ': '), valueNode(item, true)]);
  const hidden = value.length - items.length;
  const all = hidden > 0 ? [...items, [dim(`… ${formatNumber(hidden)} more`)]] : items;
  return h(
    'span',
    {},
    isList ? '[' : '{',
    ...all.flatMap((item, i) => (i === 0 ? item : [', ', ...item])),
    isList ? ']' : '}',
  );
}

const pad = (value: number, length = 2): string => String(value).padStart(length, '0');

/** Renders a time in the browser's time zone, with UTC as its tooltip. */
export function timeNode(time: number): HTMLElement {
  const date = new Date(time);
  const day = `${pad(date.getFullYear(), 4)}-${pad(date.getMonth() + 1)}-${pad(date.getDate())}`;
  const iso = date.toISOString();
  const clock = `${pad(date.getHours())}:${pad(date.getMinutes())}:${pad(date.getSeconds())}`;
  const text = `${day} ${clock}.${pad(date.getMilliseconds(), 3)}`;
  // When clocks go back, an hour repeats. The second one needs its UTC offset.
  const offset = Date.parse(text.replace(' ', 'T')) === +date ? '' : /[+-]\d{4}/.exec(date.toTimeString())![0];
  return h('time', { dateTime: iso, title: iso }, text + offset);
}

/** Renders the old and new values of the changed fields. @param showAll links to the whole of a value that was cut */
export function changeNodes(
  fields: readonly FieldChange[],
  kind: string,
  showAll: (value: Shown, which: { readonly field: number; readonly side: string }) => readonly Node[],
): readonly Node[] {
  const linkTo = (field: number, side: 'before' | 'after') => showAll(fields[field]![side] ?? null, { field, side });
  return fields.map(({ name, before, after, differsLater, more }, i) =>
    h(
      'div',
      { className: 'change' },
      h('span', { className: 'name' }, ...textNodes(name)),
      ...(kind === 'insert' ? [] : [h('del', {}, valueNode(before, kind === 'update')), ...linkTo(i, 'before')]),
      ...(kind === 'update' ? [' → '] : []),
      ...(kind === 'delete' ? [] : [h('ins', {}, valueNode(after, kind === 'update')), ...linkTo(i, 'after')]),
      ...(differsLater ? [h('p', {}, dim('More differs after the part that is shown.'))] : []),
      ...(more === undefined ? [] : [h('p', {}, dim(`and ${formatNumber(more)} more: see the row before and after`))]),
    ),
  );
}

/** The `meta` properties shown first. The actor is second: it is often a UUID, which would crowd out the command. */
const LEADING_META = ['command', 'actor'];

/** The command and the actor of a batch, and then what else its `meta` says. */
export function metaNodes(meta: Fields): readonly Node[] {
  const leading = LEADING_META.flatMap((wanted) => meta.filter(([name]) => name === wanted));
  const rest = meta.filter((field) => !leading.includes(field));
  return [
    ...leading.map(([name, value]) => h(name === 'actor' ? 'strong' : 'span', { title: name }, valueNode(value))),
    ...rest.map(([name, value]) => h('span', {}, dim(...textNodes(name), ' '), valueNode(value))),
  ];
}

/** The value of a field, as a link if the field refers to a row. */
export function fieldNode(name: string, value: Shown, links: ShownRow['links'], follow?: (to: RowLink) => void): Node {
  const to = links?.find(({ fields }) => fields.includes(name));
  if (to === undefined || follow === undefined) return valueNode(value);
  const node = link([valueNode(value)], `Open this row of ${to.table}`, () => follow(to));
  node.classList.add('reference');
  return node;
}

export function keyNodes(parts: readonly Shown[]): readonly Node[] {
  return parts.flatMap((part, i) => [...(i === 0 ? [] : [document.createTextNode(', ')]), valueNode(part)]);
}

/** What a batch did, in one line: its first changes and events. */
export function summaryNodes({ changes, first, events, eventCount }: BatchLine, withFields: boolean): readonly Node[] {
  const rest = changes - first.length;
  return [
    ...first.map(({ table, kind, keyParts, fields }) => {
      const shown = withFields && kind === 'update' ? fields.slice(0, 2) : [];
      const values = shown.flatMap(({ name, before, after }) => {
        return [' ', dim(...textNodes(name)), ' ', valueNode(before, true), ' → ', valueNode(after, true)];
      });
      if (shown.length > 0 && shown.length < fields.length) values.push(' …');
      return h('span', { className: kind }, `${kind} `, ...textNodes(table), ' ', ...keyNodes(keyParts), ...values);
    }),
    ...(rest > 0 ? [dim(`and ${formatNumber(rest)} more`)] : []),
    ...events.map((type) => h('span', { className: 'event' }, ...textNodes(type))),
    ...(eventCount > events.length ? [dim(`and ${countOf(eventCount - events.length, 'more event')}`)] : []),
  ];
}
