// The releases of an auction house. Each deploys the first projections of this chain:
//
//   people → wealth (from rows) ──┐
//   Listed → prices ──────────────┴→ bids (a pipeline) → audit → total (never deployed)
import * as t from 'io-ts';
import { map } from 'rxjs';

import { pipeline, put } from '../../../../src/entries/folds.js';
import { projection, table, type Projection } from '../../../../src/entries/index.js';
import { amounts, audit, events, total, wealth } from '../../../support/projections/auctions.js';
import type { TestRandom } from '../../../support/random/test-random.js';

export const CHAIN = ['wealth', 'prices', 'bids', 'audit'] as const;

/** `prices` cannot fold this item without its seller, so an erasure has to search its rows. */
export const HEIRLOOM = 'heirloom';

/** The ways to choose the past of projections. */
export const PASTS = {
  recorded: { projectionPast: 'recorded' },
  recomputed: { projectionPast: 'recomputed' },
  default: {},
} as const;

export type Past = keyof typeof PASTS;

export interface Release {
  /** How many projections of the chain it has. */
  readonly deployed: number;
  readonly versions: Readonly<Record<(typeof CHAIN)[number], number>>;
  /** The field `seller` of `prices`. */
  readonly seller: 'absent' | 'optional' | 'required';
  /** Whether `prices` has an optional field that no fold writes. That needs no new version. */
  readonly hasUnusedField: boolean;
  readonly past: Past;
}

export function drawPast(random: TestRandom): Past {
  return random.pick(['recorded', 'recorded', 'recomputed', 'default'] as const);
}

export function firstRelease(random: TestRandom): Release {
  return {
    deployed: random.below(CHAIN.length + 1),
    versions: { wealth: 1, prices: 1, bids: 1, audit: 1 },
    seller: random.pick(['absent', 'optional'] as const),
    hasUnusedField: false,
    past: drawPast(random),
  };
}

/** @param version one that no release has used */
export function nextRelease(random: TestRandom, last: Release, version: number): Release {
  const seller = random.bool(0.5) ? random.pick(['absent', 'optional', 'required'] as const) : last.seller;
  const versions = { ...last.versions };
  for (const name of CHAIN) if (random.bool(0.3)) versions[name] = version;
  if (seller !== last.seller) versions.prices = version;
  return {
    deployed: Math.min(CHAIN.length, last.deployed + random.below(3)),
    versions,
    seller,
    hasUnusedField: random.bool(0.2) ? !last.hasUnusedField : last.hasUnusedField,
    past: random.bool(0.4) ? drawPast(random) : last.past,
  };
}

/** The whole chain, including the projections that the release does not deploy. */
export function projectionsOf(release: Release): Projection[] {
  const { versions } = release;
  const output = pricesTable(release);
  return [wealth(versions.wealth), prices(release, output), bids(versions.bids, output), audit(versions.audit), total];
}

function pricesTable({ seller, hasUnusedField }: Release): typeof amounts {
  const required: t.Props = { id: t.string, n: t.number, ...(seller === 'required' && { seller: t.string }) };
  const optional: t.Props = {
    ...(seller === 'optional' && { seller: t.string }),
    ...(hasUnusedField && { unused: t.string }),
  };
  const row = t.exact(t.intersection([t.type(required), t.partial(optional)]));
  return table(row as never, { primaryKey: 'id' });
}

/** The last price of each item; 1 withdraws it. The versions agree on odd prices. */
function prices({ versions: { prices: version }, seller }: Release, output: typeof amounts): Projection {
  return projection({
    name: 'prices',
    version,
    events: { Listed: events.Listed },
    tables: { prices: output },
    on: {
      Listed(tx, { data: { item, person, n } }) {
        if (item === HEIRLOOM && person === 'erased') throw new Error('an heirloom needs its seller');
        const hasSeller = seller === 'required' || (seller === 'optional' && n > 2);
        if (n === 1) tx.prices.delete(item);
        else tx.prices.put({ id: item, n: n % 2 === 0 ? n * version : n, ...(hasSeller && { seller: person }) });
      },
    },
  });
}

/** For each item, its last bid, plus its price and the bidder's wealth at that time. */
function bids(version: number, source: typeof amounts): Projection {
  return pipeline({
    name: 'bids',
    version,
    events: { Bid: events.Bid },
    sources: { prices: source, wealth: amounts },
    tables: { bids: amounts },
    pipe: ({ events: all, saved, sources }) =>
      all.pipe(
        map(({ data: { item, person, n } }) => {
          const known = (sources.prices.get(item)?.n ?? 0) + (sources.wealth.get(person)?.n ?? 0);
          return put(saved.bids, { id: item, n: n * version + known });
        }),
      ),
  });
}
