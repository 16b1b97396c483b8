import { either as E } from 'fp-ts';
import { checkPipeline } from 'memoir/testing';
import { firstValueFrom } from 'rxjs';
import { describe, expect, it } from 'vitest';

import {
  createWallet,
  loadWallet,
  revenue,
  saveWallet,
  submit,
  topShops,
  topShopsAt,
} from '../../../examples/wallet.js';

function setUp() {
  let now = Date.parse('2025-03-01');
  const wallet = createWallet(() => now);
  const pay = (day: string, shop: string, cents: number) => {
    now = Date.parse(day);
    return submit(wallet, { type: 'Paid', user: 'ada', shop, cents });
  };
  submit(wallet, { type: 'Deposited', user: 'ada', cents: 1000 });
  pay('2025-03-02', 'bakery', 200);
  pay('2025-03-04', 'cinema', 300);
  return { wallet, pay };
}

describe('the wallet', () => {
  it('commits a Right, and rolls back a Left', () => {
    const { wallet, pay } = setUp();
    expect(pay('2025-03-05', 'bakery', 501)).toEqual(E.left('InsufficientFunds'));
    expect(pay('2025-03-05', 'bakery', -1)).toEqual(E.left('InvalidEvent'));
    expect(pay('2025-03-05', 'bakery', 500)).toMatchObject(E.right({ offset: 4, result: 0 }));
    expect(wallet.head).toBe(4);
  });

  it('keeps a live ranking of the shops', () => {
    const { wallet, pay } = setUp();
    const leaders: unknown[] = [];
    topShops(wallet).subscribe(([first]) => leaders.push(first?.shop));
    pay('2025-03-05', 'bakery', 150);
    expect(leaders).toEqual(['cinema', 'bakery']);
  });

  it('resumes from an Avro snapshot', async () => {
    const bytes = await saveWallet(setUp().wallet);
    expect(new TextDecoder().decode(bytes)).toContain('avro.schema');
    const resumed = await loadWallet(bytes);
    submit(resumed, { type: 'Paid', user: 'ada', shop: 'bakery', cents: 150 });
    expect(resumed.floor).toBe(4);
    expect(await firstValueFrom(topShops(resumed))).toEqual([
      { shop: 'bakery', cents: 350 },
      { shop: 'cinema', cents: 300 },
    ]);
  });

  it('replays to a date', async () => {
    expect(await topShopsAt(setUp().wallet, new Date('2025-03-03'))).toEqual([{ shop: 'bakery', cents: 200 }]);
  });

  it('has no state that a snapshot would lose', async () => {
    const { wallet, pay } = setUp();
    pay('2025-03-05', 'bakery', 150);
    expect((await checkPipeline(wallet, revenue)).shops).toHaveLength(2);
  });
});
