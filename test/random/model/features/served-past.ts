// What the user of `synced-clients.ts` may read of the past, and the comparison with a server.
import { queryOn, type Query } from '../../../../src/entries/query.js';
import type { ServedHandler } from '../../../../src/entries/server.js';
import { expectMatch, matches } from '../harness/match.js';
import { rowsOf, type Model } from '../harness/model.js';
import { attemptAsync } from '../harness/outcome.js';
import type { Row } from '../harness/store-types.js';
import type { World } from '../harness/world.js';

/** What the rule of the orders says about the past. */
export type PastGrant = 'granted' | 'denied' | 'absent';

/** The order with a key in the state at an offset, if the user may see it. */
function visibleOrder(model: Model, key: string, offset: number): Row | undefined {
  const rowAt = (table: string, id: unknown, at: number) => model.stateAt(at)[table]?.[id as string];
  const isOpen = (person: unknown, at: number): boolean => (rowAt('people', person, at)?.['city'] ?? 'Rom') !== 'Rom';
  /** The last state that has the row which had a key at an offset. */
  const lastWith = (table: string, id: unknown, from: number): number =>
    from < model.head && rowAt(table, id, from + 1) !== undefined ? lastWith(table, id, from + 1) : from;

  if (rowAt('orders', key, offset) === undefined) return undefined;
  const last = lastWith('orders', key, offset);
  const passes = (at: number): boolean => {
    const { person } = rowAt('orders', key, at)!;
    if (rowAt('people', person, at) === undefined) return false;
    const lastOfPerson = lastWith('people', person, at);
    const isOpenNow = lastOfPerson === model.head && isOpen(person, model.head);
    if (last === model.head) return isOpenNow;
    return isOpen(person, last) && (isOpenNow || lastOfPerson === last);
  };
  const newest = [...model.entries.keys()].findLast((at) => rowAt('orders', key, at) !== undefined)!;
  const isSuccessorHidden = newest > last && !visibleOrder(model, key, newest);
  return passes(offset) && passes(last) && !isSuccessorHidden ? rowAt('orders', key, offset) : undefined;
}

/** Compares the orders of a past state, and the history of one. @param moment from 0 for the oldest state to 1 */
export async function checkServedPast(
  world: World,
  handler: ServedHandler,
  grant: PastGrant,
  key: string,
  moment: number,
): Promise<void> {
  const { model } = world;
  const oldest = world.oldestRetained(world.reader);
  const at = oldest - 1 + Math.round(moment * (model.head - oldest + 1));
  const query = queryOn(world.tables).parse({ from: 'orders', select: ['id', 'person'] }) as Query;
  const read = await attemptAsync(() => handler.readAs({ id: 'ada' }, query, { at }));
  const response = await handler(
    new Request(`http://model.test/tables/orders/history?key=${key}&from=${at + 1}&to=${model.head}`),
  );
  const { reason, changes } = (await response.json()) as {
    reason?: string;
    changes?: { position: Row; kind: string }[];
  };
  if (grant !== 'granted') return expectMatch('a denied past', [read.code, reason], ['OptionInvalid', 'PastDenied']);

  const orders = rowsOf(model.stateAt(at), 'orders').filter(({ id }) => visibleOrder(model, id as string, at));
  expectMatch(
    'the past orders of a user',
    read.code ?? read.value,
    orders.map(({ id, person }) => ({ id, person })),
  );
  const expected = [...model.entries.keys()].slice(at + 1).flatMap((offset) => {
    if (matches(model.stateAt(offset - 1)['orders']?.[key], model.stateAt(offset)['orders']?.[key])) return [];
    const [before, after] = [offset - 1, offset].map((one) => visibleOrder(model, key, one));
    if (before === undefined) return after === undefined ? [] : [[offset, 'insert']];
    return [[offset, after === undefined ? 'delete' : 'update']];
  });
  const found = changes?.map(({ position, kind }) => [position['offset'], kind]);
  expectMatch('the history of an order for a user', found ?? response.status, expected);
}
