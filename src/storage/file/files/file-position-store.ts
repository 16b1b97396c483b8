import { runStepsNow } from '../../../platform/async/steps.js';
import { MemoirError } from '../../../platform/errors.js';
import type { ConsumerPosition, PositionStore } from '../../../log/byte-log.js';
import { decodePositions, encodePositions } from '../../../log/format/consumer-positions.js';
import type { Disk } from '../host/disk.js';
import { createSteps, readIfExists, writeAtomically } from './atomic-write.js';
import { refusedError } from './file-errors.js';
import { CONSUMERS } from './file-names.js';

/** Stores the positions of named consumers in a file of the log's folder. */
export function filePositionStore(disk: Disk, dir: string): PositionStore {
  const { blocking } = disk;
  return {
    async load() {
      const path = `${dir}/${CONSUMERS}`;
      const bytes = await readIfExists(disk, path).catch((error: unknown) => {
        throw refusedError(`cannot read ${path}`, error);
      });
      return bytes === undefined ? [] : decode(bytes, path);
    },
    async save(positions) {
      await writeAtomically(disk, dir, CONSUMERS, [encodePositions(positions)]).catch((error: unknown) => {
        throw refusedError(`cannot write ${dir}/${CONSUMERS}`, error);
      });
    },
    ...(blocking && {
      saveSync(positions) {
        try {
          runStepsNow(createSteps(blocking, dir, CONSUMERS, encodePositions(positions)));
        } catch (error) {
          throw refusedError(`cannot write ${dir}/${CONSUMERS}`, error);
        }
      },
    }),
  };
}

function decode(bytes: Uint8Array, path: string): readonly ConsumerPosition[] {
  const positions = decodePositions(bytes);
  if (positions !== undefined) return positions;
  const message = `${path} is damaged: call \`repair\`, and consumers start again from where you tell them`;
  throw new MemoirError('Damaged', message, { summary: `${path} is damaged`, file: path, byte: 0 });
}
