import type { Buffer } from 'node:buffer';

import { ChangeParser } from './change-parser.ts';
import type { Commit } from './commit.ts';
import { GitError } from './git.ts';
import { NulFields } from './nul-fields.ts';

/**
 * The header fields of a commit: id, parents, name and email of the author, both dates, subject. Each ends in a zero
 * byte, which no field can contain. The byte 1 at the start distinguishes a new commit from another change.
 */
export const LOG_FORMAT = '%x01%H%x00%P%x00%an%x00%ae%x00%at%x00%ct%x00%s';
const HEADER_FIELDS = 7;
const HEADER_MARK = 0x01;
const LINE_FEED = 0x0a;
/** The last second that a Date can hold. */
const SECONDS_MAX = 8_640_000_000_000;

/** Parses the output of `git log -z --raw --format=LOG_FORMAT`, in chunks of any size. */
export class LogParser {
  readonly #fields = new NulFields();
  readonly #changes = new ChangeParser();
  /** The header fields of the current commit. */
  #header: string[] = [];

  /** Returns the commits that are complete. A commit is complete when the next one starts. */
  push(chunk: Buffer): Commit[] {
    const commits: Commit[] = [];
    for (const field of this.#fields.push(chunk)) this.#take(field, commits);
    return commits;
  }

  /** Returns the last commit. Call it only if git succeeded: otherwise the commit may be incomplete. */
  end(): Commit[] {
    const isTruncated = this.#fields.unfinished || (this.#header.length > 0 && this.#header.length < HEADER_FIELDS);
    if (isTruncated) throw new GitError('GitFailed', 'the output of git log ends in the middle of a commit');
    return this.#complete();
  }

  #take(field: Buffer, commits: Commit[]): void {
    if (this.#header.length > 0 && this.#header.length < HEADER_FIELDS) {
      this.#header.push(field.toString('utf8'));
      return;
    }
    if (field[0] === HEADER_MARK && !this.#changes.midway) {
      commits.push(...this.#complete());
      this.#header = [field.toString('latin1', 1)];
      return;
    }
    // There may be a line feed between the header and the changes.
    const change = field[0] === LINE_FEED && !this.#changes.midway ? field.subarray(1) : field;
    if (change.length === 0 || this.#changes.take(change)) return;
    throw new GitError('GitFailed', `git log printed an unknown field: ${JSON.stringify(field.toString('latin1'))}`);
  }

  #complete(): Commit[] {
    const changes = this.#changes.finish();
    if (this.#header.length === 0) return [];
    const [id, parents, name, email, authoredAt, committedAt, subject] = this.#header;
    this.#header = [];
    return [
      {
        id: id!,
        parents: parents === '' ? [] : parents!.split(' '),
        author: { name: name!, email: email! },
        authoredAt: toSeconds(authoredAt!),
        committedAt: toSeconds(committedAt!),
        subject: subject!,
        changes,
      },
    ];
  }
}

/** Returns 0 for an invalid date, like git. */
function toSeconds(text: string): number {
  return /^\d+$/.test(text) ? Math.min(Number(text), SECONDS_MAX) : 0;
}
