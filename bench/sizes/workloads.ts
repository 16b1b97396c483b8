import { openStore, projection, table, type LogPlan, type Projection } from 'memoir';
import * as z from 'zod';

import { content, events, tables, type Edit } from '../../examples/recipes/chunked-text.js';
import { randomFrom } from '../peers/random.js';

/** Writes the initial data to a log, and then a number of transactions. */
export type Workload = (log: LogPlan, transactions: number) => Promise<void>;

const OPTIONS = { clock: () => Date.UTC(2027, 0, 1) } as const;
const TEXT_LENGTH = 50_000;

/** Changes a counter in a row that also has a text. */
const updates =
  (textLength: number): Workload =>
  async (log, transactions) => {
    const notes = table(z.object({ id: z.string(), views: z.int(), text: z.string() }), { primaryKey: 'id' });
    await using store = await openStore({ ...OPTIONS, tables: { notes }, log });
    await store.transact((tx) => tx.notes.insert({ id: 'n', views: 0, text: 'a'.repeat(textLength) }));
    for (let views = 1; views <= transactions; views++) await store.transact((tx) => tx.notes.update('n', { views }));
  };

const wholeText = projection({
  name: 'wholeText',
  events,
  tables: { texts: table(z.object({ doc: z.string(), text: z.string() }), { primaryKey: 'doc' }) },
  on: {
    Edited(tx, { data: { doc, at, remove, insert } }) {
      const text = tx.texts.get(doc)?.text ?? '';
      tx.texts.put({ doc, text: text.slice(0, at) + insert + text.slice(at + remove) });
    },
  },
});

/** Pastes a text, and then types in it: one key in five is a backspace, and the cursor jumps before one in fifty. */
function* typing(keys: number): Generator<Edit> {
  const random = randomFrom(1);
  const letter = () => String.fromCharCode(97 + (random() % 26));
  yield { doc: 'd', at: 0, remove: 0, insert: Array.from({ length: TEXT_LENGTH }, letter).join('') };
  let cursor = 0;
  for (let i = 0; i < keys; i++) {
    if (random() % 50 === 0) cursor = random() % TEXT_LENGTH;
    if (cursor > 0 && random() % 5 === 0) yield { doc: 'd', at: --cursor, remove: 1, insert: '' };
    else yield { doc: 'd', at: cursor++, remove: 0, insert: letter() };
  }
}

const edits =
  (projections: readonly Projection[]): Workload =>
  async (log, transactions) => {
    await using store = await openStore({ ...OPTIONS, tables, events, projections, log });
    for (const edit of typing(transactions)) await store.transact((tx) => tx.emit('Edited', edit, { stream: 'doc-d' }));
  };

export const WORKLOADS: Readonly<Record<string, Workload>> = {
  'updates a number in a row with 200 bytes of text': updates(200),
  'updates a number in a row with 20 kB of text': updates(20_000),
  'edits a text of 50 kB, projected into one row': edits([wholeText]),
  'edits the same text, projected into chunks': edits([content]),
  'edits the same text, and stores only the event': edits([]),
};
