import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { feature } from '../harness/feature.js';
import { IN_FILES } from '../harness/kinds.js';
import { expectMatch, expectTrue } from '../harness/match.js';
import { difference, rowsOf, type Model } from '../harness/model.js';
import { attemptAsync } from '../harness/outcome.js';
import { step } from '../harness/part.js';
import type { Row } from '../harness/store-types.js';
import type { World } from '../harness/world.js';
import { oldTextsOf, scrubTexts } from './erased-texts.js';
import { dueSessions } from './expiry.js';
import { drawKey, KEYS, type TableName } from './rows.js';

interface Erasure {
  readonly table: string;
  readonly key: string;
  readonly fields?: Row;
}

const REPLACEMENTS: Record<TableName, readonly Row[]> = {
  people: [{ mail: null }, { city: 'nowhere' }, { city: 'nowhere', mail: null }],
  sessions: [{ until: null }],
  orders: [{ price: null }, { person: null, tags: [] }],
};

/** The versions of a row, oldest first, from the state at an offset on. */
export const versionsOf = ({ entries }: Model, table: string, key: string, from = 0): Row[] =>
  entries.slice(from).flatMap(({ state }) => rowsOf(state, table).filter(({ id }) => id === key));

/** Removes a row from all states, with the rows that are deleted with it, or were. */
function eraseRow(model: Model, table: string, key: string): void {
  const links = model.links.filter(({ to }) => to === table);
  const children = links
    .filter(({ onDelete }) => onDelete === 'cascade')
    .flatMap((link) =>
      KEYS[link.table as TableName]
        .filter((child) => versionsOf(model, link.table, child).at(-1)?.[link.field] === key)
        .map((child) => [link.table, child] as const),
    );
  model.rewriteRows((row, name) => {
    if (name === table && row['id'] === key) return undefined;
    const fields = links.filter((link) => link.table === name && row[link.field] === key).map(({ field }) => field);
    return { ...row, ...Object.fromEntries(fields.map((field) => [field, null])) };
  });
  for (const child of children) eraseRow(model, ...child);
}

/** No file has a text that the model no longer has. */
function checkFiles(world: World, texts: readonly string[]): void {
  const known = JSON.stringify(world.model.entries.map(({ state, events, meta }) => [state, events, meta]));
  const gone = texts.filter((text) => !known.toLowerCase().includes(text.toLowerCase()));
  for (const name of readdirSync(world.dir()).filter((one) => !one.startsWith('lock'))) {
    const content = attemptToRead(join(world.dir(), name));
    const left = gone.filter((text) => content.includes(text));
    expectTrue('a file has an erased text', left.length === 0, { name, left });
  }
}

function attemptToRead(path: string): string {
  try {
    return readFileSync(path, 'latin1');
  } catch (error) {
    // The store removes files in the background.
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return '';
    throw error;
  }
}

export const erasure = feature({
  name: 'erasure',
  kinds: ['memory', 'replica', ...IN_FILES],
  start(world, tookEffect) {
    const { model, transactions } = world;
    const erasedTexts = new Set<string>();

    function eraseInModel({ table, key, fields }: Erasure, offset: number, floor: number): void {
      transactions.adoptUpTo(offset - 1);
      const present = model.last.state;
      const texts = oldTextsOf(model, { table, key, fields }, floor);
      if (fields === undefined) eraseRow(model, table, key);
      else model.rewriteRows((row, name) => (name === table && row['id'] === key ? { ...row, ...fields } : row));
      scrubTexts(model, texts);
      for (const text of texts.certain) erasedTexts.add(text);

      // The batch of the erasure may delete expired rows, as other transactions do.
      const draft = model.begin(world.time);
      const left = world.writer.read((db) => [...db['sessions']!.scan()].map((row) => row['id']));
      const hasExpired = !dueSessions(model.last.state, draft.at).some((one) => left.includes(one));
      const { state } = hasExpired ? draft : model.last;
      const erased = difference(present, model.last.state).map((change) => `${change.table}/${change.key}`);
      model.append(draft.toEntry({ found: state, state, erased }));
      world.derivedFrom = offset;
    }

    async function erase(erasing: Erasure): Promise<void> {
      const { table, key, fields } = erasing;
      const outcome = await attemptAsync(() =>
        world.writer.erase({ table, key }, fields === undefined ? {} : { fields: structuredClone(fields) }),
      );
      await transactions.verify();
      const floor = world.oldestCertain();
      const isRestricted = model.links.some(
        (link) =>
          link.to === table &&
          link.onDelete === 'restrict' &&
          rowsOf(model.last.state, link.table).some((row) => row[link.field] === key),
      );
      if (outcome.value === undefined) {
        const isUnknown = versionsOf(model, table, key, floor - 1).length === 0;
        const expected = isUnknown ? 'RowNotFound' : isRestricted && fields === undefined ? 'RowInvalid' : 'a receipt';
        return expectMatch('a refused erasure', outcome.code === expected || outcome, true);
      }
      eraseInModel(erasing, world.share(outcome.value).offset, floor);
      for (const part of world.parts) part.onErased?.();
      tookEffect();
      if (world.is(IN_FILES)) checkFiles(world, [...erasedTexts]);
    }

    return {
      steps: {
        erase: step({
          weight: 3,
          overlaps: true,
          draw(random): Erasure {
            const table = random.pick<TableName>(['people', 'people', 'people', 'sessions', 'orders']);
            const key = random.bool(0.7) ? drawKey(random, world, table) : random.pick(KEYS[table]);
            return { table, key, ...(random.bool(0.4) && { fields: random.pick(REPLACEMENTS[table]) }) };
          },
          run: erase,
        }),
      },
      // Old texts can come back with a snapshot.
      onRestored: () => erasedTexts.clear(),
    };
  },
});
