import { fileURLToPath } from 'node:url';

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import type { Entry } from '../../../../src/entries/fsm.js';
import { fsmContract, type Check } from '../../../../src/entries/testing.js';
import { buildProgram } from '../../../support/processes/build-program.js';
import { create, createWithPid } from '../../../support/state-machines/contract-machine.js';
import { payingMachine } from '../../../support/state-machines/paying-machine.js';
import * as clockReadingMachines from '../../../support/state-machines/clock-reading-machines.js';

type Machine = ReturnType<typeof create>;

const id = fc.constantFrom('a', 'b', 'c', '__proto__');
const commands = {
  add: fc.record({ id, tags: fc.array(fc.string({ unit: 'binary' }), { maxLength: 3 }) }),
  drop: fc.record({ id }),
};
/** The one test of `execArgv`: this process loads the TypeScript module itself. */
const otherProcess = {
  module: new URL('../../../support/state-machines/contract-machine.ts', import.meta.url),
  execArgv: ['--import', 'tsx'],
};

const contract = (factory: () => Machine) =>
  fsmContract({ create: factory, commands, runs: 12, entriesMax: 12, seed: 7 });

const only = (name: string, factory: () => Machine) => contract(factory).filter((check) => check.name === name);

/** A machine with some methods replaced. */
function withMethods(machine: Machine, replace: (machine: Machine) => Partial<Machine>): Machine {
  const methods = replace(machine);
  return new Proxy(machine, {
    get(target, key) {
      if (key in methods) return Reflect.get(methods, key) as unknown;
      const own: unknown = Reflect.get(target, key, target);
      return typeof own === 'function' ? (own.bind(target) as unknown) : own;
    },
  });
}

function orSkipped(machine: Machine, entry: Entry): ReturnType<Machine['apply']> {
  try {
    return machine.apply(entry);
  } catch (error) {
    return { status: 'skipped', index: entry.index, offset: 0, message: String(error) };
  }
}

/** The names of the checks that fail. Their logs are not shrunk, which would take most of the time. */
async function failing(checks: readonly Check[]): Promise<string[]> {
  const names: string[] = [];
  const usual = fc.readConfigureGlobal();
  fc.configureGlobal({ ...usual, endOnFailure: true });
  for (const { name, run } of checks) await run().catch(() => names.push(name));
  fc.configureGlobal(usual);
  return names;
}

/** The message of a check that fails. */
async function messageOf({ run }: Check): Promise<string> {
  return run().then(
    () => '',
    (error: Error) => `${error.message} ${String(error.cause)}`,
  );
}

describe('a correct machine', () => {
  for (const { name, run } of fsmContract({ create, commands, otherProcess })) it(name, run);
});

describe('a machine that rejects gaps', () => {
  const contiguous = () => create(undefined, { contiguous: true, lineage: 'things' });
  for (const { name, run } of fsmContract({ create: contiguous, commands, gaps: false })) it(name, run);
});

it('fsmContract rejects a machine without state hashes', () => {
  const createWithoutHashes = () => create(undefined, { stateHash: false });
  expect(() => fsmContract({ create: createWithoutHashes, commands })).toThrow(
    /create returned a machine without state hashes/,
  );
});

const AT_ANY_TIME = 'gives the same answers and states at any time';
const FROM_SNAPSHOT = 'has the same state from a snapshot as from the log';
const NO_HISTORY = 'needs no history: a restored node that keeps one batch agrees';
const REPLACES_STATE = 'replaces its whole state on restore';
const CONSISTENT_SNAPSHOTS = 'takes consistent snapshots while it applies entries';
const ID_ONCE = 'runs a command with an id once';
const FOREIGN = 'refuses the snapshot of another machine';
const FROM_BACKUP = 'starts a new cluster from a backup';

const IN_OTHER_PROCESS = 'gives the same results in another process';

const accounts = { pay: fc.record({ id, cents: fc.nat(9) }), statement: fc.record({ id }) };
const paying = (options: object) =>
  fsmContract({ create: () => payingMachine(options), commands: accounts, runs: 5, entriesMax: 12, seed: 7 });

describe('a machine with streams as state', () => {
  for (const { name, run } of paying({ streamsAsState: true })) it(name, run);
});

describe('the contract fails if', () => {
  it.each<readonly [string, (inner: Machine) => Partial<Machine>]>([
    ['leaves out the setup entries', () => ({ setupEntries: () => [] })],
    ['answers an entry that has halted the machine', (inner) => ({ apply: (entry) => orSkipped(inner, entry) })],
    ['does so in a batch', (inner) => ({ applyBatch: (all) => all.map((entry) => orSkipped(inner, entry)) })],
  ])('an adapter %s', async (_, replace) => {
    const name = 'records its definitions, and halts at those of another machine';
    expect(await failing(only(name, () => withMethods(create(), replace)))).toEqual([name]);
  });

  it('a command reads a stream that is not state', async () => {
    const check = paying({}).find(({ name }) => name === NO_HISTORY);
    expect(await messageOf(check!)).toMatch(/reads events of the stream .* `streamsAsState`/);
  });

  it('its state depends on whether retention has removed a batch', async () => {
    const faulty = () => {
      let [floor, restoredAt] = [1, 0];
      const machine = create(() => (floor > restoredAt + 1 ? 1 : 0));
      return withMethods(machine, (inner) => ({
        restore: (source) => inner.restore(source).then(() => void (restoredAt = inner.store.head)),
        apply: (entry) => {
          floor = inner.store.retainedFrom;
          return inner.apply(entry);
        },
      }));
    };
    expect(await failing([...only(FROM_SNAPSHOT, faulty), ...only(NO_HISTORY, faulty)])).toEqual([NO_HISTORY]);
  });

  it.each<readonly [string, () => number]>([
    ['Date.now', () => Date.now()],
    ['new Date', () => new Date().getUTCFullYear()],
    ['getUTCHours', () => new Date().getUTCHours()],
    ['performance.now', () => Math.floor(performance.now() / 1e9)],
    ['performance.timeOrigin', () => Math.floor(performance.timeOrigin / 1e9)],
    ['process.hrtime', () => process.hrtime()[0]],
    ['process.hrtime since', () => process.hrtime([7, 999_999_999])[0]],
    ['process.hrtime.bigint', () => Number(process.hrtime.bigint() / 10n ** 12n)],
    ['process.uptime', () => Math.floor(process.uptime() / 1000)],
    [
      'Intl.DateTimeFormat.format',
      () => Number(new Intl.DateTimeFormat('en', { day: 'numeric', timeZone: 'UTC' }).format()),
    ],
    [
      'Intl.DateTimeFormat.formatToParts',
      () => Number(new Intl.DateTimeFormat('en', { day: 'numeric', timeZone: 'UTC' }).formatToParts()[0]!.value),
    ],
    ['Math.random', () => Math.floor(Math.random() * 100)],
  ])('it reads the time zone, but not if it uses only %s', async (_, read) => {
    expect(await failing(only(AT_ANY_TIME, () => create(read)))).toEqual([]);
    expect(await failing(only(AT_ANY_TIME, () => create(() => read() + new Date(0).getHours())))).toEqual([
      AT_ANY_TIME,
    ]);
  });

  // On Windows, a process cannot be given another locale.
  const isDetectable = (name: string) => name !== 'byLanguage' || process.platform !== 'win32';
  it.each(Object.entries(clockReadingMachines).filter(([name]) => isDetectable(name)))(
    'the module kept a reference to a clock when it was loaded: %s',
    async (name, createMachine) => {
      const module = await buildProgram('test/support/state-machines/clock-reading-machines.ts');
      const checks = fsmContract({
        create: createMachine,
        commands,
        seed: 7,
        otherProcess: { module, name },
      });
      expect(await messageOf(checks.find((check) => check.name === IN_OTHER_PROCESS)!)).toContain(
        'the state after entry',
      );
    },
  );

  it('it uses cryptographic randomness', async () => {
    expect(await failing(only(AT_ANY_TIME, () => create(() => crypto.randomUUID().length)))).toEqual([AT_ANY_TIME]);
  });

  it('it iterates over a set outside the store', async () => {
    const values = new Set<number>();
    const faulty = () =>
      create(() => {
        values.add((values.size * 7) % 11);
        return [...values].at(-1)!;
      });
    expect(await failing(only(AT_ANY_TIME, faulty))).toEqual([AT_ANY_TIME]);
  });

  it('it keeps state outside the store', async () => {
    const faulty = () => {
      let count = 0;
      return create(() => (count += 1));
    };
    expect(await failing(contract(faulty))).toEqual([
      FROM_SNAPSHOT,
      NO_HISTORY,
      REPLACES_STATE,
      CONSISTENT_SNAPSHOTS,
      FROM_BACKUP,
    ]);
  });

  it('its restore keeps some of the old state', async () => {
    const faulty = () => {
      const applied: Entry[] = [];
      return withMethods(create(), (inner) => ({
        apply: (entry) => {
          applied.push(entry);
          return inner.apply(entry);
        },
        applyBatch: (entries) => {
          applied.push(...entries);
          return inner.applyBatch(entries);
        },
        restore: async (source) => {
          await inner.restore(source);
          for (const entry of applied) if (entry.index > inner.appliedIndex) inner.apply(entry);
        },
      }));
    };
    expect(await failing(contract(faulty))).toEqual([REPLACES_STATE]);
  });

  it('its snapshots are taken when they are persisted', async () => {
    const delayed = () =>
      withMethods(create(), (inner) => ({
        snapshot: () => {
          const { appliedIndex: index } = inner;
          return { index, term: 1, persist: () => inner.snapshot().persist(), release: () => {} };
        },
      }));
    expect(await failing(contract(delayed))).toEqual([CONSISTENT_SNAPSHOTS]);
  });

  it('its adapter drops the id of a command', async () => {
    const forgetful = () => withMethods(create(), (inner) => ({ encode: (name, input) => inner.encode(name, input) }));
    expect(await failing(only(ID_ONCE, forgetful))).toEqual([ID_ONCE]);
  });

  it('its adapter goes on after a halt', async () => {
    const careless = () =>
      withMethods(
        create(() => crypto.randomUUID().length),
        (inner) => ({
          apply(entry) {
            try {
              return inner.apply(entry);
            } catch {
              return { status: 'repeated', index: entry.index };
            }
          },
        }),
      );
    expect(await messageOf(only(AT_ANY_TIME, careless)[0]!)).toContain('appliedIndex after an entry');
  });

  it.each([
    ['rows in an unknown table', () => create(undefined, { drop: ['tableOfAnotherProgram'] } as object)],
    [
      'another lineage',
      () =>
        withMethods(create(), (inner) => ({
          store: Object.create(inner.store, { lineage: { value: 'things' } }) as Machine['store'],
        })),
    ],
  ])('it takes a snapshot with %s', async (problem, faulty) => {
    expect(await messageOf(only(FOREIGN, faulty)[0]!)).toContain(problem);
  });

  it('its adapter loads a backup like a snapshot', async () => {
    const faulty = () => withMethods(create(), (inner) => ({ restoreBackup: (source) => inner.restore(source) }));
    expect(await failing(only(FROM_BACKUP, faulty))).toEqual([FROM_BACKUP]);
  });

  it('batches give other results than single entries', async () => {
    const reversed = () =>
      withMethods(create(), (inner) => ({
        applyBatch: (entries) => inner.applyBatch(entries.toReversed()).toReversed(),
      }));
    const name = 'gives the same results for a batch as for single entries';
    expect(await failing(only(name, reversed))).toEqual([name]);
  });

  it('repeated entries are applied again', async () => {
    const repeating = () => {
      let last = 0;
      return withMethods(create(), (inner) => ({
        apply: (entry) => {
          const renumbered = entry.index > last ? entry : { ...entry, index: last + 1 };
          last = renumbered.index;
          return inner.apply(renumbered);
        },
      }));
    };
    const name = 'ignores entries that it has already applied';
    expect(await failing(only(name, repeating))).toEqual([name]);
  });

  it('invalid bytes make it throw unexpected errors', async () => {
    const markedFormats = [10, 11, 138, 139];
    const strict = () =>
      withMethods(create(), (inner) => ({
        apply: (entry) => {
          if (!markedFormats.includes(entry.data[0]!)) throw new SyntaxError('unknown format');
          return inner.apply(entry);
        },
      }));
    expect(await failing(contract(strict))).toEqual(['handles invalid bytes deterministically']);
  });

  it('it behaves differently in another process', async () => {
    const checks = fsmContract({
      create: createWithPid,
      commands,
      otherProcess: { module: await buildProgram(fileURLToPath(otherProcess.module)), name: 'createWithPid' },
      runs: 12,
      // Few logs are tested, and with some seeds they contain no accepted command.
      seed: 7,
    });
    expect(await failing(checks)).toEqual([IN_OTHER_PROCESS]);
  });

  it('it is impure, with the seed and the shrunk log in the message', async () => {
    const [check] = only(AT_ANY_TIME, () => create(() => crypto.randomUUID().length));
    await expect(check!.run()).rejects.toThrow(/seed: 7[\s\S]*Counterexample/);
    const message = await messageOf(check!);
    expect(message).toContain('used crypto.randomUUID');
    expect(message.match(/"name":"add"/g)?.length).toBeLessThanOrEqual(2);
  });
});

it('names the commands that have no arbitrary', () => {
  expect(contract(create)[0]!.skipped).toBeUndefined();
  const [check] = fsmContract({ create, commands: { add: commands.add } });
  expect(check!.skipped).toMatchObject([{ reason: 'NoInput', name: 'drop' }]);
});
