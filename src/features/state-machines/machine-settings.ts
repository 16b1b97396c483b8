import { ByteReader } from '../../codecs/bytes/byte-reader.js';
import { ByteWriter } from '../../codecs/bytes/byte-writer.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import { json } from '../../codecs/json/json-codec.js';
import { shapeToJson } from '../../codecs/shapes/shape-json.js';
import type { Shape } from '../../codecs/shapes/shape.js';
import { isPlainObject } from '../../codecs/values/plain-data.js';
import type { Normalize } from '../../codecs/values/validate-and-copy.js';
import type { HaltCommand } from '../events/stream-state/local-stream.js';
import type { EffectsNode } from './machine-effects.js';
import type { MachineSetup } from './machine-setup.js';

/** The key of an option that only `memoir/fsm` and its forks pass. Its value is `MachineSettings`. */
export const MACHINE = Symbol.for('memoir.machine');

/** What a state machine tells its store. */
export interface MachineSettings {
  /** Only a machine that a node runs has it. */
  readonly node?: EffectsNode | undefined;
  readonly halt: HaltCommand;
  /** The lineage in the page tokens of transactions, if that of the log is different on each node. */
  readonly lineage: string | undefined;
  /** True if the program has not said that a restore may drop what its definitions lack. */
  readonly warnsOfDrops?: boolean;
  /** True if a node runs it, which may keep the history from before a rebuild of a projection. */
  readonly isHosted?: boolean;
  /** The number of the active release of its node. Only then it keeps a history of its schema. */
  readonly release?: number | undefined;
  /** The projections that the active release applies only from its activation on. */
  readonly skipBackfill?: readonly string[] | undefined;
  readonly attach: (setup: MachineSetup) => void;
}

export function machineOf(options: object): MachineSettings | undefined {
  return (options as { readonly [MACHINE]?: MachineSettings })[MACHINE];
}

/**
 * Makes tables or event types store the names of maps in the order that they have when they are decoded. Otherwise, a
 * command would find them in the order of insertion on one node, and sorted on another that was restored.
 */
export function withSortedMaps<D extends { readonly shape: Shape } & Record<'normalize' | 'validate', Normalize>>(
  definitions: ReadonlyMap<string, D>,
): ReadonlyMap<string, D> {
  return new Map(
    [...definitions].map(([name, definition]) => {
      const { shape, normalize, validate } = definition;
      if (!/"kind":"(map|plain)"/.test(shapeToJson(shape))) return [name, definition];
      const sorted = sortingMaps(normalize, shape);
      return [
        name,
        { ...definition, normalize: sorted, validate: validate === normalize ? sorted : sortingMaps(validate, shape) },
      ];
    }),
  );
}

function sortingMaps(normalize: Normalize, shape: Shape): Normalize {
  const { write, read } = json.coder(shape, 'memoir.sorted');
  return (value, limits, base) => {
    const row = normalize(value, limits, base) as Row;
    // Encoding and decoding would double the time of a write.
    if (shape.kind === 'record' && Object.values(row).every(hasSortedNames)) return row;
    const to = new ByteWriter();
    write(row, to);
    return read(new ByteReader(to.since(0)));
  };
}

/** True if the names of all objects in a value are in ascending order. */
function hasSortedNames(value: unknown): boolean {
  if (Array.isArray(value)) return value.every(hasSortedNames);
  if (!isPlainObject(value)) return true;
  return Object.keys(value).every((name, i, names) => (i === 0 || names[i - 1]! < name) && hasSortedNames(value[name]));
}
