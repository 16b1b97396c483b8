// The whole design in one file: io-ts events in a log, transactions as Either, an RxJS pipeline that maintains an
// indexed view, an Avro snapshot to resume it from, and a replay to a date.
// Run its tests with `npm test -- examples/wallet`.
import { either as E } from 'fp-ts';
import * as t from 'io-ts';
import { createStore, readAt, readSnapshot, table } from 'memoir';
import { avro } from 'memoir/avro';
import { ofType, pipeline, scanBy } from 'memoir/folds';
import { eventsOf, tryTransact } from 'memoir/fp';
import { map } from 'rxjs';

const Cents = t.refinement(t.number, (cents) => Number.isSafeInteger(cents) && cents > 0, 'Cents');
const WalletEvent = t.union([
  t.strict({ type: t.literal('Deposited'), user: t.string, cents: Cents }),
  t.strict({ type: t.literal('Paid'), user: t.string, shop: t.string, cents: Cents }),
]);
const events = eventsOf(WalletEvent);

const Revenue = t.strict({ shop: t.string, cents: t.number });

/** The revenue of each shop. It is updated in the transaction of each payment. */
export const revenue = pipeline({
  name: 'revenue',
  events,
  tables: { shops: table(Revenue, { primaryKey: 'shop', indexes: { byCents: ['cents'] } }) },
  pipe: ({ events: all, saved }) =>
    all.pipe(
      ofType('Paid'),
      map(({ data }) => data),
      scanBy(
        saved.shops,
        ({ shop }) => shop,
        (row, { shop, cents }) => ({ shop, cents: (row?.cents ?? 0) + cents }),
      ),
    ),
});

// An ordinary table, because a transaction checks the new balance. Projections run only after its body.
const balances = table(t.strict({ user: t.string, cents: t.number }), { primaryKey: 'user' });

const options = {
  edition: 2027.1,
  tables: { balances },
  events,
  projections: [revenue],
  codec: avro,
  keep: 'all',
} as const;

export const createWallet = (clock: () => number = Date.now) => createStore({ ...options, clock });

type Wallet = ReturnType<typeof createWallet>;

/** Records an event from untrusted input. The result is the new balance; a Left writes nothing. */
export function submit(wallet: Wallet, input: unknown) {
  const decoded = WalletEvent.decode(input);
  if (E.isLeft(decoded)) return E.left('InvalidEvent' as const);
  const event = decoded.right;
  return tryTransact(wallet, (tx) => {
    const before = tx.balances.get(event.user)?.cents ?? 0;
    const cents = event.type === 'Paid' ? before - event.cents : before + event.cents;
    tx.balances.put({ user: event.user, cents });
    tx.emit(event.type, event);
    return cents < 0 ? E.left('InsufficientFunds' as const) : E.right(cents);
  });
}

const TOP_THREE = { reverse: true, limit: 3 };

/** An Observable of the three shops with the most revenue. */
export const topShops = (wallet: Wallet) => wallet.live((db) => [...db.shops.scan('byCents', TOP_THREE)]);

/** The same at a date in the past. */
export const topShopsAt = (wallet: Wallet, date: Date) =>
  readAt(wallet, date, (db) => [...db.shops.scan('byCents', TOP_THREE)]);

/** Encodes the balances, the revenue and their offset in the log as Avro. */
export const saveWallet = (wallet: Wallet): Promise<Uint8Array> => wallet.snapshot().toBytes();

/** Continues from a snapshot, without processing any event again. */
export async function loadWallet(bytes: Uint8Array): Promise<Wallet> {
  return createStore({ ...options, snapshot: await readSnapshot(bytes, { codec: avro }) });
}
