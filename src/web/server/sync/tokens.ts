import type { Position } from '../../../core/facade.js';
import type { User } from '../../../commands/sessions/caller.js';
import { isSameSignature } from '../../protocol/signature.js';
import type { SyncResume } from '../../protocol/sync.js';
import { signerOfSecret } from '../secret.js';

/** What a token says about the client that has it. */
export interface Claims extends Position {
  /** The checksum of the client's rows. It detects a past state that reads differently now, as after a migration. */
  readonly checksum: number;
  /** The indexes of the failed subscriptions, for which the client has no rows. */
  readonly failed: readonly number[];
}

/** Parses a token without verifying its signature. */
export function claimsOf(token: string): Claims {
  const [, offset, checksum, failed = '', lineage = ''] = /^(\d+)\.(-?\d+)\.([\d-]*)\.(.*)\./s.exec(token) ?? [];
  const indexes = failed === '' ? [] : failed.split('-').map(Number);
  return { lineage, offset: Number(offset), checksum: Number(checksum), failed: indexes };
}

/** Signs and verifies tokens. With a forged one, a client could learn the keys of any past state. */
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

  /** Identifies a list of subscriptions and their rules. @param keys has an empty string for each invalid query */
  digestOf(keys: readonly string[]): string {
    return this.#sign(`subscriptions\n${keys.join('\n')}\n${keys.length}`);
  }

  ownerOf(user: User, digest: string): string {
    return this.#sign(`owner ${digest} ${JSON.stringify(String(user.id))}`);
  }

  tokenOf(digest: string, { offset, checksum, failed, lineage }: Claims): string {
    const claims = `${offset}.${checksum}.${failed.join('-')}.${lineage}`;
    return `${claims}.${this.#sign(`token ${digest} ${claims}`)}`;
  }

  /** Undefined unless the token was made for this user and digest. */
  read({ owner, token }: SyncResume, user: User, digest: string): Claims | undefined {
    const claims = claimsOf(token);
    const isOwn = isSameSignature(owner, this.ownerOf(user, digest));
    return isOwn && isSameSignature(token, this.tokenOf(digest, claims)) ? claims : undefined;
  }
}
