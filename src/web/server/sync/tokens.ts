import type { Position } from '../../../core/facade.js';
import type { User } from '../../../features/sessions/caller.js';
import { isSameSignature } from '../../protocol/signature.js';
import type { SyncResume } from '../../protocol/sync.js';
import { signerOfSecret } from '../secret.js';

/** What a token says about the client that has it. */
export interface Held extends Position {
  /** Of its rows. It shows if a state is no longer what it was, as after a migration or a rebuilt projection. */
  readonly checksum: number;
  /** The subscriptions of which it has no rows, because they have failed. */
  readonly failed: readonly number[];
}

/** What a token says, whoever has signed it. */
export function claimsOf(token: string): Held {
  const [, offset, checksum, failed = '', lineage = ''] = /^(\d+)\.(-?\d+)\.([\d-]*)\.(.*)\./s.exec(token) ?? [];
  const indexes = failed === '' ? [] : failed.split('-').map(Number);
  return { lineage, offset: Number(offset), checksum: Number(checksum), failed: indexes };
}

/** Signs and checks tokens. One that a client could make up would show it the keys of any past state. */
export class Tokens {
  readonly #sign: (text: string) => string;

  private constructor(sign: (text: string) => string) {
    this.#sign = sign;
  }

  /** @throws `DefinitionInvalid` */
  static of(secret: unknown): Tokens {
    return new Tokens(signerOfSecret(secret));
  }

  /** Tokens that are valid for one of many stores, even if another is a copy with the same lineage. */
  forStore(name: string): Tokens {
    return new Tokens((text) => this.#sign(`store ${name}\n${text}`));
  }

  /** Stands for subscriptions and their rules. @param keys empty for a query that is invalid */
  digestOf(keys: readonly string[]): string {
    return this.#sign(`subscriptions\n${keys.join('\n')}\n${keys.length}`);
  }

  ownerOf(user: User, digest: string): string {
    return this.#sign(`owner ${digest} ${JSON.stringify(String(user.id))}`);
  }

  tokenOf(digest: string, { offset, checksum, failed, lineage }: Held): string {
    const claims = `${offset}.${checksum}.${failed.join('-')}.${lineage}`;
    return `${claims}.${this.#sign(`token ${digest} ${claims}`)}`;
  }

  /** Undefined unless the token was made for this user and digest. */
  read({ owner, token }: SyncResume, user: User, digest: string): Held | undefined {
    const held = claimsOf(token);
    const isOwn = isSameSignature(owner, this.ownerOf(user, digest));
    return isOwn && isSameSignature(token, this.tokenOf(digest, held)) ? held : undefined;
  }
}
