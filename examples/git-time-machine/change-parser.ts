import type { Buffer } from 'node:buffer';

import type { Change, FileMode, LineCount } from './commit.ts';
import { bytesToPath } from './git-path.ts';
import { GitError } from './git.ts';

const COLON = 0x3a;
const TAB = 0x09;
const MODES = new Map<string, FileMode>([
  ['100644', '100644'],
  ['100755', '100755'],
  ['120000', '120000'],
  ['160000', '160000'],
]);

interface Draft {
  readonly kind: Change['kind'];
  readonly mode: FileMode;
  readonly blob: string;
}

/**
 * Parses the changes of a commit. `--raw -z` prints two fields per change: `:100644 100755 <id> <id> M`, and the path.
 * After them, `--numstat -z` prints one field per change: `<added> TAB <deleted> TAB <path>`.
 */
export class ChangeParser {
  #changes: Change[] = [];
  #draft: Draft | undefined;
  #positions: Map<string, number> | undefined;

  /** True if the next field is a path, whatever it looks like. */
  get midway(): boolean {
    return this.#draft !== undefined;
  }

  /** Parses a field. Returns false if it does not belong to a change. */
  take(field: Buffer): boolean {
    if (this.#draft !== undefined) {
      const { kind, mode, blob } = this.#draft;
      this.#changes.push({ kind, path: bytesToPath(field), mode, blob });
      this.#draft = undefined;
      return true;
    }
    if (field[0] === COLON) {
      this.#draft = parseRaw(field);
      return true;
    }
    return this.#takeLines(field);
  }

  /** Returns the changes, and resets the parser. */
  finish(): readonly Change[] {
    if (this.#draft !== undefined)
      throw new GitError('GitFailed', 'the output of git ends before the path of a change');
    const changes = this.#changes;
    this.#changes = [];
    this.#positions = undefined;
    return changes;
  }

  #takeLines(field: Buffer): boolean {
    const first = field.indexOf(TAB);
    const second = first === -1 ? -1 : field.indexOf(TAB, first + 1);
    if (second === -1) return false;
    const counted = /^(?:(\d+)\t(\d+)|-\t-)$/.exec(field.toString('latin1', 0, second));
    if (counted === null) return false;
    const [, added, deleted] = counted;
    if (added === undefined || deleted === undefined) return true; // a binary file
    this.#count(bytesToPath(field.subarray(second + 1)), { added: Number(added), deleted: Number(deleted) });
    return true;
  }

  #count(path: string, lines: LineCount): void {
    this.#positions ??= new Map(this.#changes.map((change, position) => [change.path, position]));
    const position = this.#positions.get(path);
    if (position === undefined) throw new GitError('GitFailed', `git counted lines of ${path}, which did not change`);
    this.#changes[position] = { ...this.#changes[position]!, lines };
  }
}

/** Ids have 40 digits (SHA-1) or 64 (SHA-256). */
function parseRaw(field: Buffer): Draft {
  const digits = (field.length - 18) / 2;
  const kind = field[field.length - 1] === 0x44 /* D */ ? 'delete' : 'put';
  const modeAt = kind === 'put' ? 8 : 1;
  const idAt = kind === 'put' ? 16 + digits : 15;
  const mode = MODES.get(field.toString('latin1', modeAt, modeAt + 6));
  const blob = field.toString('latin1', idAt, idAt + digits);
  if (mode === undefined || !/^[0-9a-f]{40,64}$/.test(blob))
    throw new GitError('GitFailed', `git printed a change in an unknown format: ${field.toString('latin1')}`);
  return { kind, mode, blob };
}
