import { ask } from '../client.js';
import { dim, formatNumber, h } from '../dom.js';
import type { Part, Screen } from '../screen.js';
import { metaNodes, summaryNodes, textNodes, timeNode, valueNode } from '../values.js';
import { NewestFirst } from './newest-first.js';

/** Lists the batches up to the selected offset. */
export function logView(screen: Screen): Part {
  const table = h('select', { ariaLabel: 'Table' });
  const showSchema = (): void => {
    const tables = screen.schema.tables.map(({ name }) => h('option', { value: name }, name));
    table.replaceChildren(h('option', { value: '' }, 'All tables'), ...tables);
    table.value = screen.place.table;
  };
  showSchema();
  const list = new NewestFirst(screen, {
    label: 'Log',
    many: 'batches',
    filters: { table, actor: searchField('Actor', 'Actor (whole name)'), event: searchField('Event type') },
    load: (values) => ask('batches', values).then(({ batches, ...rest }) => ({ items: batches, ...rest })),
    columns: (batch) => [
      h('span', {}, `#${formatNumber(batch.offset)}`),
      timeNode(batch.at),
      h('span', { className: 'meta' }, ...metaNodes(batch.meta)),
      h('span', { className: 'what' }, ...summaryNodes(batch, false)),
    ],
  });
  return Object.assign(list, { showSchema });
}

/** Lists the events of a stream up to the selected offset. */
export function streamView(screen: Screen, stream: string): Part {
  return new NewestFirst(screen, {
    label: 'Stream',
    many: 'events',
    heading: h('h2', {}, dim('Stream '), valueNode(stream)),
    filters: { event: searchField('Event type') },
    load: (values) => ask('events', { ...values, stream }),
    columns: ({ position, offset, at, type, data }) => [
      h('span', {}, formatNumber(position)),
      timeNode(at),
      h('span', { className: 'meta' }, dim(`#${formatNumber(offset)}`), h('span', {}, ...textNodes(type))),
      h('span', { className: 'what' }, valueNode(data)),
    ],
  });
}

function searchField(label: string, placeholder = label): HTMLInputElement {
  return h('input', { type: 'search', placeholder, ariaLabel: label, className: 'part' });
}
