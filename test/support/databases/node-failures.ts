import { setTimeout as sleep } from 'node:timers/promises';

import { expect, it } from 'vitest';

import type { BlockStore } from '../../../src/storage/blocks/block-store.js';
import { MemoirError } from '../../../src/platform/errors.js';
import { blocksOf, bytesOf, textOf, type BlockDatabase } from '../logs/block-store-contract.js';
import type { DatabaseCluster } from './database-cluster.js';

const ROUNDS = Number(process.env['MEMOIR_ROUNDS'] ?? 1);
const WRITERS = 2;
const FOLLOWERS = 2;
/** The longest time without an append while most nodes run. */
const OUTAGE_MS = 30_000;

/** Several writers and followers of one log, which go on while nodes fail. */
class Traffic {
  readonly #database: BlockDatabase;
  readonly #log: string;
  readonly #stores: BlockStore[] = [];
  readonly #ending = new AbortController();
  /** A database that has lost a block acknowledges its index twice. */
  readonly #acknowledged: (readonly [index: number, block: string])[] = [];
  readonly #writing: Promise<void>[] = [];
  readonly #followed: string[][] = [];
  readonly #following: Promise<void>[] = [];

  constructor(database: BlockDatabase, log: string) {
    this.#database = database;
    this.#log = log;
  }

  async start(): Promise<void> {
    for (let writer = 0; writer < WRITERS; writer++) this.#writing.push(this.#write(await this.#open(), writer));
    for (let follower = 0; follower < FOLLOWERS; follower++) this.#following.push(this.#follow(await this.#open()));
  }

  /** Resolves when further blocks have been acknowledged and followed. */
  async goesOn(): Promise<void> {
    const target = this.#acknowledged.length + 20;
    const isThere = (): boolean =>
      this.#acknowledged.length >= target && this.#followed.every((blocks) => blocks.length >= target);
    for (const end = Date.now() + OUTAGE_MS; !isThere(); await sleep(10))
      if (Date.now() > end) {
        const counts = this.#followed.map(({ length }) => length);
        throw new Error(
          `${this.#acknowledged.length} of ${target} blocks after ${OUTAGE_MS} ms; followed: ${counts.join()}`,
        );
      }
  }

  /** Ends the writers, and compares what was acknowledged, followed and stored. */
  async end(): Promise<void> {
    this.#ending.abort();
    await Promise.all(this.#writing);
    const store = await this.#open();
    const last = Math.max(...this.#acknowledged.map(([index]) => index));
    const stored = await blocksOf(store.read(1, last));
    for (const [index, block] of this.#acknowledged)
      expect(stored[index - 1], `acknowledged block ${index}`).toBe(block);
    expect(new Set(stored).size).toBe(stored.length);
    while (this.#followed.some(({ length }) => length < last)) await sleep(10);
    for (const blocks of this.#followed) expect(blocks.slice(0, last)).toEqual(stored);
    await this.close();
    await Promise.all(this.#following);
  }

  async close(): Promise<void> {
    this.#ending.abort();
    await Promise.all(this.#stores.map((store) => store.close()));
  }

  async #open(): Promise<BlockStore> {
    const store = await this.#database.open(this.#log);
    this.#stores.push(store);
    return store;
  }

  async #write(store: BlockStore, writer: number): Promise<void> {
    for (let index = 1, count = 0; !this.#ending.signal.aborted;) {
      const own = `${writer}: ${count}`;
      try {
        const stored = await store.append(index, bytesOf(own));
        if (stored === undefined || textOf(stored) === own) {
          this.#acknowledged.push([index, own]);
          count++;
        }
        index++;
      } catch (error) {
        if (!(error instanceof MemoirError) || !['OutcomeUnknown', 'LogRefused'].includes(error.code)) throw error;
      }
    }
  }

  async #follow(store: BlockStore): Promise<void> {
    const blocks: string[] = [];
    this.#followed.push(blocks);
    for await (const block of store.follow(1, new AbortController().signal)) blocks.push(textOf(block));
  }
}

/** A database whose nodes fail. */
export interface FailingDatabase {
  readonly database: BlockDatabase;
  readonly cluster: DatabaseCluster;
  /** The node that orders the blocks of a log. Resolves when the database can survive that it fails. */
  leader(log: string): Promise<number>;
}

/**
 * Tests that a log survives the failures of its nodes.
 *
 * @param retries for a server that is known to lose blocks now and then: how often the test is repeated if that happens
 */
export function nodeFailures(parts: () => FailingDatabase, retries = 0): void {
  const retry = { count: retries, condition: /^acknowledged block/ };
  let attempts = 0;
  const timeout = 120_000 * ROUNDS;
  it('keeps every acknowledged block while nodes are killed and paused', { timeout, retry }, async () => {
    const { database, cluster, leader } = parts();
    const log = `failures-${++attempts}`;
    const traffic = new Traffic(database, log);
    try {
      await traffic.start();
      for (let round = 0; round < ROUNDS; round++) {
        await traffic.goesOn();
        const killed = await leader(log);
        await cluster.kill(killed);
        await traffic.goesOn();
        await cluster.restart(killed);

        const paused = await leader(log);
        cluster.pause(paused);
        await traffic.goesOn().finally(() => cluster.continue(paused));
        await traffic.goesOn();

        await leader(log);
        await Promise.all([0, 1, 2].map((node) => cluster.kill(node)));
        await Promise.all([0, 1, 2].map((node) => cluster.restart(node)));
        await traffic.goesOn();
      }
      await traffic.end();
    } finally {
      await traffic.close();
    }
  });
}
