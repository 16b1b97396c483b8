// The whole design in one file: io-ts events in a log, transactions as Either, an RxJS pipeline that maintains an
// indexed view, an Avro snapshot to resume it from, and a replay to a date.
// Run its tests with `npm test -- examples/wallet`.
import { either as E } from 'fp-ts';
import * as t from 'io-ts';
import { createStore, readSnapshot, table } from 'memoir';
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

// Transactions decide by the balances, so these are a table of the store. A pipeline can lag behind.
const balances = table(t.strict({ user: t.string, cents: t.number }), { primaryKey: 'user' });

export const createWallet = (clock: () => number = Date.now) =>
  createStore({ tables: { balances }, events, codec: avro, keep: 'all', clock });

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

const Revenue = t.strict({ shop: t.string, cents: t.number });

/** The revenue of each shop. All its state is in the table, so it can resume from a snapshot. */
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

/** Builds the report from the whole log, and keeps it up to date. */
export const startReport = (wallet: Wallet) => wallet.project(revenue);

type Report = Awaited<ReturnType<typeof startReport>>;

const TOP_THREE = { reverse: true, limit: 3 };

/** An Observable of the three shops with the most revenue. */
export const topShops = (report: Report) => report.live((db) => [...db.shops.scan('byCents', TOP_THREE)]);

/** Encodes the report's rows and its offset in the log as Avro. */
export const saveReport = (report: Report): Promise<Uint8Array> => report.snapshot().toBytes();

/** Loads a saved report, and processes only the events after its offset. */
export async function resumeReport(wallet: Wallet, bytes: Uint8Array): Promise<Report> {
  return wallet.project(revenue, { snapshot: await readSnapshot(bytes, { codec: avro }) });
}

/** Replays the log, and reads the result at a date. A resumed report has no states from before its snapshot. */
export async function topShopsAt(wallet: Wallet, date: Date) {
  using report = await startReport(wallet);
  using past = report.asOf(date);
  return [...past.shops.scan('byCents', TOP_THREE)];
}
