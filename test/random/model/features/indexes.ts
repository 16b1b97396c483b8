import { feature } from '../harness/feature.js';
import { ALONE, SHARED } from '../harness/kinds.js';
import { expectMatch, expectTrue } from '../harness/match.js';
import { rowsOf, sortBy, type State } from '../harness/model.js';
import { attempt, attemptAsync } from '../harness/outcome.js';
import { step } from '../harness/part.js';

interface Index {
  readonly table: string;
  readonly field: string;
  readonly unique?: boolean;
  readonly sparse?: 'null' | false;
}

const INDEXES: Readonly<Record<string, Index>> = {
  byCity: { table: 'people', field: 'city' },
  byMail: { table: 'people', field: 'mail', unique: true, sparse: 'null' },
  byDue: { table: 'orders', field: 'due' },
  bySession: { table: 'orders', field: 'session', unique: true, sparse: 'null' },
  // All programs begin with these two, which folds and references may need.
  byPrice: { table: 'orders', field: 'price' },
  byPerson: { table: 'orders', field: 'person' },
};

const entriesOf = (state: State, { table, field, sparse }: Index) =>
  sortBy(rowsOf(state, table), field, 'id').filter((row) => sparse === undefined || row[field] !== null);

function hasDuplicates(state: State, index: Index): boolean {
  const keys = entriesOf(state, index).map((row) => row[index.field]);
  return index.unique === true && new Set(keys).size < keys.length;
}

const definitionOf = ({ field, unique = false, sparse = false }: Index) => ({ on: [field], unique, sparse });

export const indexes = feature({
  name: 'indexes',
  settings: (random) => ({ names: ['byCity', 'byMail', 'byDue', 'bySession'].filter(() => random.bool(0.4)) }),
  start(world, tookEffect, { names }) {
    const { model } = world;
    const defined = new Set([...names, 'byPrice', 'byPerson']);

    async function add(name: string, index: Index): Promise<void> {
      const isRefused = hasDuplicates(model.last.state, index);
      for (const store of world.stores) {
        const { code } = await attemptAsync(() => store.addIndex(index.table, name, definitionOf(index)));
        expectMatch('the error of addIndex', code, isRefused ? 'UniqueViolation' : undefined);
      }
      if (isRefused) return;
      defined.add(name);
      world.isAltered = true;
      world.redefinitions++;
      if (index.unique === true) world.constrainedAt = model.head;
    }

    function drop(name: string, { table, field, unique }: Index): void {
      if (unique === true) world.redefinedAt = model.head;
      world.isAltered = true;
      const mayBeNeeded = ['byPrice', 'byPerson'].includes(name) || model.links.some((link) => link.field === field);
      const outcomes = world.stores.map((store) => attempt(() => void store.dropIndex(table, name)));
      if (outcomes.every(({ code }) => code === undefined)) return void defined.delete(name);
      expectTrue('dropIndex fails', mayBeNeeded && outcomes.every(({ code }) => code !== undefined), outcomes);
    }

    return {
      tables(plans) {
        for (const { options } of Object.values(plans)) options['indexes'] = {};
        for (const name of defined)
          Object.assign(plans[INDEXES[name]!.table]!.options['indexes']!, { [name]: definitionOf(INDEXES[name]!) });
      },
      violations: ({ state }) =>
        [...defined].some((name) => hasDuplicates(state, INDEXES[name]!)) ? ['UniqueViolation'] : [],
      steps: {
        'add or drop an index': step({
          weight: 2,
          kinds: [...ALONE, ...SHARED],
          draw: (random) => random.pick(Object.keys(INDEXES)),
          run: (name) => (defined.has(name) ? drop : add)(name, INDEXES[name]!),
        }),
      },
      checkView(db, offset) {
        for (const name of defined) {
          const index = INDEXES[name]!;
          const { value, code } = attempt(() => [...db[index.table]!.scan(name)]);
          if (code === 'IndexNotYet' && offset < model.head) continue;
          expectMatch(`the index ${name}`, value ?? code, entriesOf(model.stateAt(offset), index));
          tookEffect();
        }
      },
    };
  },
});
