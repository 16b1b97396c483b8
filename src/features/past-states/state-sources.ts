import type { CurrentSchema } from '../../codecs/evolution/current-schema.js';
import type { ByteCodec } from '../../codecs/schema/byte-codec.js';
import type { RetainedLog } from '../../log/retained-log.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import type { Steps } from '../../platform/async/steps.js';
import { definitionsOf, type EngineDefinitions } from '../../projections/tables/engine-definitions.js';
import { copyRowsInSteps, LoadedState } from '../snapshots/snapshot-loader.js';
import type { Engine } from '../../projections/tables/engine.js';
import { Checkpoint } from './checkpoints.js';
import type { ReplayedRange } from './replayed-range.js';
import type { Retention } from '../../projections/history/retention.js';

export interface StateSourceParts {
  readonly engine: Engine;
  readonly retained: RetainedLog;
  readonly retention: Retention;
  readonly codec: ByteCodec;
  /** The schema to which the rows of checkpoints are converted. */
  readonly schema: (definitions: EngineDefinitions) => CurrentSchema;
  readonly development: boolean;
}

/** A state from which others can be reached by replaying batches. */
export interface StateSource {
  readonly offset: number;
  /** True for a snapshot beside the log, which may be damaged, gone, or of an incompatible schema. */
  readonly isStored?: boolean;
  /** Writes the rows of the state into an empty engine. */
  readonly load: (engine: Engine) => Steps<void>;
}

/** What is in memory besides the store's own tables. */
export interface CachedStates {
  readonly ranges: readonly ReplayedRange[];
  readonly checkpoints: readonly Checkpoint[];
}

/** The states from which work with this pacer can reach an offset, nearest first. */
export function* stateSources(
  parts: StateSourceParts,
  { ranges, checkpoints }: CachedStates,
  offset: number,
  pacer: Pacer,
): Steps<StateSource[]> {
  const { retained } = parts;
  const { archive } = retained;
  const oldest = retained.floorFor(pacer) - 1;
  const stored = archive !== undefined && oldest < retained.memory.floor - 1 ? yield* archive.snapshots(pacer) : [];
  // Of those at the same distance, the first loads fastest.
  const sources: StateSource[] = [
    { offset: 0, load: (to) => paced(copyRowsInSteps(new Map(), 0, to), pacer) },
    oldestInMemory(parts, pacer),
    ...ranges.map((range): StateSource => {
      const at = Math.max(range.oldest, Math.min(range.newest, offset));
      return { offset: at, load: (to) => paced(copyRowsInSteps(range.engine.tables, range.versionOf(at), to), pacer) };
    }),
    ...checkpoints.map((one): StateSource => ({ offset: one.offset, load: (to) => decode(parts, one, to, pacer) })),
    ...stored.map((at): StateSource => ({
      offset: at,
      isStored: true,
      *load(to) {
        yield* decode(parts, new Checkpoint(at, yield* archive!.snapshot(at, pacer), parts.codec), to, pacer);
      },
    })),
  ];
  return sources
    .filter((source) => source.offset >= oldest && source.offset <= retained.head)
    .sort((a, b) => Math.abs(a.offset - offset) - Math.abs(b.offset - offset));
}

function oldestInMemory({ retention }: StateSourceParts, pacer: Pacer): StateSource {
  return {
    // It moves on while other sources are tried.
    get offset(): number {
      return retention.oldestInMemory;
    },
    *load(to) {
      const state = retention.pinState(retention.oldestInMemory, 'the rebuild of a past state');
      try {
        yield* paced(copyRowsInSteps(state.tables, state.version, to), pacer);
      } finally {
        state.release();
      }
    },
  };
}

function decode({ schema, development }: StateSourceParts, from: Checkpoint, to: Engine, pacer: Pacer): Steps<void> {
  const options = { today: schema(definitionsOf(to)), development, stateHash: false, allowsDuplicates: true };
  return paced(LoadedState.load(from, to, options), pacer);
}

export function* paced(steps: Iterable<unknown>, pacer: Pacer): Steps<void> {
  for (const _ of steps) if (pacer.isDue()) yield pacer.pause();
}
