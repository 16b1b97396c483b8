/**
 * A shop whose orders are streams of events. A projection of the sales is corrected while orders come in, and another
 * projection follows the shop at its own pace.
 *
 * `node examples/shop/main.ts` runs it.
 */
import { createShop, hours, runCommand, salesV1, salesV2, type Shop } from './shop.ts';

const ITEMS = ['book', 'lamp', 'rug'] as const;
const price = (item: string): number => item.length * 500;

/** Runs the demo; `say` receives each line of output. */
export async function runDemo(say: (line: string) => void): Promise<Shop> {
  let now = Date.UTC(2026, 0, 1, 9);
  const shop = createShop(() => now);
  const sales = (): string =>
    shop.read((db) => Array.from(db.sales.scan(), ({ item, orders }) => `${item} ${orders}`).join(', '));
  const follower = await shop.project(hours, { batches: 100 });

  for (let i = 0; i < 600; i++, now += 60_000)
    runCommand(shop, `${i}`, { do: 'place', item: ITEMS[i % 3]!, cents: price(ITEMS[i % 3]!) });
  for (let i = 0; i < 600; i += 10) runCommand(shop, `${i}`, { do: 'cancel', reason: 'too late' });
  try {
    runCommand(shop, '0', { do: 'ship' });
  } catch (error) {
    say(`order 0 cannot be shipped: ${(error as Error).message}`);
  }
  say(`sales, with cancelled orders: ${sales()}`);
  say(`the projection hours is ${follower.lag} batches behind`);

  // Rebuilds the sales with the corrected folds, while orders come in.
  const rebuilding = shop.rebuild(salesV2, { sliceMs: 1 });
  let done = false;
  void rebuilding.finally(() => (done = true));
  let late = 0;
  const isRebuilding = (): boolean => !done;
  for (; isRebuilding(); late++, now += 60_000) {
    runCommand(shop, `late ${late}`, { do: 'place', item: 'lamp', cents: price('lamp') });
    await new Promise((resolve) => setImmediate(resolve));
  }
  const { from, to, changes } = await rebuilding;
  say(`version ${from} was replaced by ${to}${late > 0 ? ' while orders came in' : ''}: ${changes.length} rows differ`);
  for (let i = 0; i < late; i++) runCommand(shop, `late ${i}`, { do: 'cancel', reason: 'sold out' });
  say(`sales: ${sales()}`);
  // To undo it, rebuild the previous version.
  const back = await shop.rebuild(salesV1);
  say(`version ${back.from} was replaced by ${back.to}`);
  await shop.rebuild(salesV2);

  await follower.waitFor(shop.head);
  const hour = follower.now().hours.first();
  say(`the projection hours is up to date: ${hour?.orders} orders of ${hour?.cents} cents in the first hour`);
  follower.close();
  return shop;
}

if (typeof process !== 'undefined' && process.argv[1]?.endsWith('shop/main.ts') === true)
  await runDemo((line) => console.log(line));
