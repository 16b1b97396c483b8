// Writes to a store and reads it, so that a tenant and its twin can be compared.
import { attemptAsync, type Outcome } from '../../harness/outcome.js';
import { expectMatch, expectTrue, matches } from '../../harness/match.js';
import type { Store, Tx } from '../../harness/store-types.js';
import { drawData, editData } from '../data.js';
import type { Release } from '../definitions.js';
import type { Dice } from '../dice.js';
import type { Data } from '../migration.js';
import { KEYS, STREAMS } from '../model.js';
import { ownersIn, pickOwner } from './programs.js';

/** Only twins have a row in `anchor`, and only upgrades write `archive`. */
const comparedTables = (release: Release) => ownersIn(release, 'table').filter(({ name }) => name !== 'anchor');

/** A transaction that changes a row of most tables, and emits an event. It does the same in equal stores. */
export function drawBody(release: Release, dice: Dice, log: string[] = []): (tx: Tx) => void {
  return (tx) => {
    for (const table of ownersIn(release, 'table').filter(({ isFixed }) => !isFixed)) {
      const own = dice.for(table.tag);
      const id = own.oneOf('key', KEYS);
      const before = tx[table.name]!.get(id);
      const after = before ? editData(table, before, own) : { ...drawData(table, own), id };
      const deletes = before !== undefined && own.chance('deletes', 20);
      log.push(`  ${table.name}: ${deletes ? `delete ${id}` : JSON.stringify(after)}`);
      if (deletes) tx[table.name]!.delete(id);
      else tx[table.name]!.put(after);
    }
    const type = pickOwner(ownersIn(release, 'event'), dice)!;
    const data = drawData(type, dice);
    log.push(`  ${type.name}: ${JSON.stringify(data)}`);
    tx.emit(type.name, data, { stream: dice.oneOf('stream', STREAMS) });
  };
}

/** Compares only the codes, since messages have offsets and paths. */
export function expectSameVerdict(subject: string, actual: Outcome, expected: Outcome): void {
  const [own, ofTwin] = [actual, expected].map(({ code }) => code ?? 'accepted');
  const messages = [actual, expected].flatMap((one) => (one.code === undefined ? [] : one.message));
  expectTrue(`${subject}: ${own}, but ${ofTwin} in the twin`, own === ofTwin, messages);
}

export function expectSameContents(who: string, actual: Data, expected: Data): void {
  const hasUnfitEvent = STREAMS.some((name) => expected[`the stream ${name}`] === 'SchemaIncompatible');
  for (const [question, answer] of Object.entries(expected)) {
    // Whether the way to a past state leads through such an event depends on the snapshots that a folder still has.
    const isRefused = [actual[question], answer].includes('SchemaIncompatible');
    if (hasUnfitEvent && isRefused && question.startsWith('the state after')) continue;
    expectMatch(`what ${who} shows`, { [question]: actual[question] }, { [question]: answer });
  }
}

/**
 * The answers of a store, by question. Offsets are left out, since upgrades and effects write batches of their own.
 *
 * @param offsets those of the transactions of the test
 */
export async function contentsOf(store: Store, release: Release, offsets: readonly number[]): Promise<Data> {
  const tables = comparedTables(release).map(({ name }) => name);
  const stateAt = async (offset: number) => {
    using view = await store.asOf(offset);
    return Object.fromEntries(tables.map((name) => [name, Array.from(view[name]!.scan())]));
  };
  const answers: Data = {};
  const ask = async (question: string, read: () => Promise<unknown>) => {
    const outcome = await attemptAsync(read);
    answers[question] = outcome.code ?? outcome.value;
  };
  await ask('the state', () => stateAt(store.head));
  for (const offset of new Set([offsets[0], offsets.at(-2)]))
    if (offset !== undefined) await ask(`the state after write ${offsets.indexOf(offset) + 1}`, () => stateAt(offset));
  for (const name of ownersIn(release, 'event').length > 0 ? STREAMS : [])
    await ask(`the stream ${name}`, () =>
      Array.fromAsync(store.stream(name).read(), ({ type, data, position }) => [type, data, position]),
    );
  for (const name of tables.filter((one) => one !== 'archive'))
    await ask(`the history of k1 in ${name}`, async () => {
      const entries = await store.history(name, 'k1');
      return entries.filter(({ before, after }) => !matches(before, after)).map(({ before, after }) => [before, after]);
    });
  return answers;
}
