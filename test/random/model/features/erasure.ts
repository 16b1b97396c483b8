import type { ErasureReceipt } from '../../../../src/entries/index.js';
import type { TestRandom } from '../../../support/random/test-random.js';
import { eraseKeeping } from '../../../support/stores/erase-as-advised.js';
import { feature } from '../harness/feature.js';
import { ERASABLE, IN_FILES } from '../harness/kinds.js';
import { expectMatch, expectTrue } from '../harness/match.js';
import { difference, rowsOf } from '../harness/model.js';
import { attemptAsync, nextTurn, type Outcome } from '../harness/outcome.js';
import { step, type Erasure } from '../harness/part.js';
import type { Row } from '../harness/store-types.js';
import type { Script } from '../harness/transactions.js';
import type { World } from '../harness/world.js';
import { eraseRows } from './erased-rows.js';
import { expectNotInFiles, oldTextsOf, redactTexts } from './erased-texts.js';
import { drawKey, KEYS, type TableName } from './rows.js';

const REPLACEMENTS: Record<TableName, readonly Row[]> = {
  people: [{ mail: null }, { city: 'nowhere' }, { city: 'nowhere', mail: null }],
  sessions: [{ until: null }],
  orders: [{ price: null }, { person: null, tags: [] }],
};

/** The places whose texts the model does not know. It knows those of rows, events and `meta`. */
const UNMODELLED = /^(all:(?!meta)|command:|projection:)/;

export function drawErasure(random: TestRandom, world: World): Erasure {
  const table = random.pick<TableName>(['people', 'people', 'people', 'sessions', 'orders']);
  const key = random.bool(0.7) ? drawKey(random, world, table) : random.pick(KEYS[table]);
  return { table, key, ...(random.bool(0.4) && { fields: random.pick(REPLACEMENTS[table]) }) };
}

export const erasure = feature({
  name: 'erasure',
  kinds: ERASABLE,
  start(world, tookEffect) {
    const { model, transactions, erasedTexts } = world;

    const call = ({ table, key, fields }: Erasure, options: object = {}): Promise<Outcome<ErasureReceipt>> =>
      attemptAsync(async () => {
        const passed = structuredClone(fields);
        const receipt = eraseKeeping(
          world.writer,
          { table, key },
          { ...(passed && { fields: passed }), eraseIn: ['all:meta'], ...options },
        );
        world.share(passed, 'argument');
        return world.share(await receipt);
      });

    function expectRefusal({ table, key, fields }: Erasure, outcome: Outcome): void {
      const isDeleted = fields !== undefined && model.begin(world.time).state[table]?.[key] === undefined;
      const isRestricted = model.links
        .filter(({ to, onDelete }) => to === table && onDelete === 'restrict' && fields === undefined)
        .some((link) => rowsOf(model.last.state, link.table).some((row) => row[link.field] === key));
      const isRight = outcome.code === 'RowNotFound' ? isDeleted : outcome.code === 'RowInvalid' && isRestricted;
      expectTrue('an erasure fails', isRight, outcome);
    }

    function eraseInModel(erasing: Erasure, receipt: ErasureReceipt, floor: number): void {
      transactions.adoptUpTo(receipt.offset - 1);
      const present = model.last.state;
      const old = oldTextsOf(model, erasing, floor);
      const keeps = (places: RegExp): boolean => receipt.kept.some(({ place }) => places.test(place));
      // Other people's `meta` and outcomes keep their texts, and then the receipt must say so.
      const texts = keeps(/^(all:meta|all:results|command:)/) ? { ...old, certain: [] } : old;
      const isListed = receipt.kept.some(({ place }) => place === 'all:undefined');
      expectTrue('a declared event is listed', !isListed, receipt);
      eraseRows(model, erasing);
      for (const part of world.parts) part.eraseDeclared?.(erasing);
      redactTexts(model, texts, world.features.has('personal fields'));
      if (!keeps(UNMODELLED)) for (const text of old.certain) erasedTexts.add(text);

      // The batch of the erasure may delete expired rows, as other transactions do.
      const draft = model.begin(world.time);
      const deleted = transactions.appended.get(receipt.offset)!.changes.filter(({ after }) => after === undefined);
      const hasExpired = deleted.some(({ table, key }) => model.last.state[table]?.[key as string] !== undefined);
      const { state } = hasExpired ? draft : model.last;
      const erased = difference(present, model.last.state).map(({ table, key }) => `${table}/${key}`);
      model.append(draft.toEntry({ found: state, state, erased }));
      world.derivedFrom = receipt.offset;
      for (const part of world.parts) part.onErased?.(receipt);
    }

    /** @param meanwhile a transaction that begins some turns of the event loop after the erasure */
    async function erase(erasing: Erasure, meanwhile?: Script, turns = 0): Promise<Outcome<ErasureReceipt>> {
      const running = call(erasing);
      let offset = Infinity;
      let verifyLater: (() => void) | undefined;
      if (meanwhile !== undefined) {
        for (let i = 0; i < turns; i++) await nextTurn();
        transactions.send(meanwhile, { evenEmpty: true }, (outcome, prediction) => {
          // Without an offset, it is unknown which state has refused it.
          if (outcome.value === undefined)
            return expectTrue('a write fails', /Aborted|BatchTooLarge|RowInvalid/.test(outcome.code), outcome);
          const verify = (): void => transactions.expectCommit(outcome, prediction);
          if (outcome.value.offset < offset) verify();
          else verifyLater = verify;
        });
      }
      const outcome = await running;
      offset = outcome.value?.offset ?? 0;
      await transactions.verify();
      if (outcome.value !== undefined) eraseInModel(erasing, outcome.value, world.oldestCertain());
      else if (meanwhile === undefined) expectRefusal(erasing, outcome);
      else expectTrue('an erasure fails', outcome.code.startsWith('Row'), outcome);
      verifyLater?.();
      if (outcome.value === undefined) return outcome;
      tookEffect();
      if (world.is(IN_FILES)) expectNotInFiles(world, world.dir());
      return outcome;
    }

    const foreseen = ({ code, value }: Outcome<ErasureReceipt>) =>
      code ?? [value.isFound, value.batches, value.kept, value.refolded, value.searched];

    return {
      steps: {
        erase: step({
          weight: 2,
          overlaps: true,
          draw: (random) => drawErasure(random, world),
          run: async (erasing) => void (await erase(erasing)),
        }),
        'erase after a dry run': step({
          draw: (random) => drawErasure(random, world),
          async run(erasing) {
            const tried = await call(erasing, { dryRun: true });
            expectMatch('the receipt after a dry run', foreseen(await erase(erasing)), foreseen(tried));
          },
        }),
        'erase while writing': step({
          draw: (random) => ({
            ...drawErasure(random, world),
            calls: transactions.drawCalls(random),
            turns: random.pick([0, 1, 3, 10, 30]),
          }),
          run: async ({ calls, turns, ...erasing }) => void (await erase(erasing, { calls }, turns)),
        }),
      },
      // Old texts can come back with a snapshot.
      onRestored: () => erasedTexts.clear(),
    };
  },
});
