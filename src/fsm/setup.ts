import * as t from 'io-ts';

import type { Codec, Tables, Transaction } from '../core/facade.js';
import type { Command, EntryInfo } from '../commands/command-types.js';
import type { MachineSetup } from '../store/facade.js';
import { type Firing } from '../store/facade.js';

const Settings = t.strict({ streams: t.readonlyArray(t.string), limits: t.record(t.string, t.Int) });

/** The state of the proposer, which an entry must directly follow. */
const State = t.strict({
  index: t.number,
  lineage: t.string,
  offset: t.number,
  hash: t.union([t.string, t.undefined]),
});

/** With `after`, the digests replace the recorded ones. */
const Definitions = t.strict({ digests: t.record(t.string, t.number), after: t.union([State, t.undefined]) });

const StoredEvent = t.strict({
  position: t.Int,
  offset: t.Int,
  at: t.number,
  id: t.union([t.string, t.undefined]),
  meta: t.UnknownRecord,
  type: t.string,
  version: t.Int,
  data: t.UnknownRecord,
  stream: t.string,
});

const Portion = t.strict({
  streams: t.readonlyArray(
    t.strict({ stream: t.string, from: t.Int, to: t.Int, events: t.readonlyArray(StoredEvent) }),
  ),
});

const FiringCodec = t.strict({
  serial: t.number,
  next: t.union([t.number, t.undefined]),
  error: t.union([t.string, t.undefined]),
});

type Settings = t.TypeOf<typeof Settings>;
export type State = t.TypeOf<typeof State>;
export type DefinitionsInput = t.TypeOf<typeof Definitions>;
type Portion = t.TypeOf<typeof Portion>;

export const SETTINGS = 'memoir.settings';
export const DEFINITIONS = 'memoir.definitions';
export const OLDER_EVENTS = 'memoir.older-events';
export const FIRE_TIMER = 'memoir.fire-timer';
export const SWITCH_RULES = 'memoir.switch-rules';
export const CHECK_BACKUP = 'memoir.check-backup';

export const SETUP_COMMANDS: readonly string[] = [
  SETTINGS,
  DEFINITIONS,
  OLDER_EVENTS,
  FIRE_TIMER,
  SWITCH_RULES,
  CHECK_BACKUP,
];

/** The commands that every state machine has. */
export function setupCommands(setup: MachineSetup): Readonly<Record<string, Command<Tables, never, unknown>>> {
  const command = <I>(codec: Codec, handler: (tx: Transaction<Tables>, input: I, entry: EntryInfo) => void) => ({
    codec,
    handler,
    options: {},
  });
  return {
    [SETTINGS]: command<Settings>(Settings, (tx, settings) => setup.recordSettings(tx, settings)),
    [DEFINITIONS]: command<DefinitionsInput>(Definitions, (tx, { digests, after }) =>
      setup.recordDefinitions(tx, digests, after !== undefined),
    ),
    [OLDER_EVENTS]: command<Portion>(Portion, (tx, { streams }) => setup.addOlderEvents(tx, streams)),
    [FIRE_TIMER]: command<Firing>(FiringCodec, (tx, firing, entry) => setup.timers.fire(tx, firing, entry)),
    // `DefinitionGate` checks its input.
    [CHECK_BACKUP]: command<State>(State, () => {}),
    // `RuleSwitch` acts on its name.
    [SWITCH_RULES]: command<null>(t.null, () => {}),
  };
}

/** The names and inputs of the commands that write this node's settings and older events to the log. */
export function* pendingSetup(setup: MachineSetup): Generator<readonly [string, unknown], void, undefined> {
  const settings = setup.unloggedSettings();
  if (settings !== undefined) yield [SETTINGS, settings];
  for (const streams of setup.olderEvents()) yield [OLDER_EVENTS, { streams }];
}
