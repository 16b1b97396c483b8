import assert from 'node:assert/strict';
import { setImmediate as nextTurn } from 'node:timers/promises';

import { MemoirError } from 'memoir';
import { serve } from 'memoir/server';

import type { Host } from './hosts.js';

/** Only two of them fit into one of V8's pages. */
const DOC_BYTES = 90_000;
const DOC_HEAP_BYTES = 2 ** 17;

/** The id of the document that is saved in every round. */
const DRAFT = -1;

/** The writes of one round. */
const SAVES = 30;
const DRAFT_SAVES = 8;
const BULK_ROWS = 5000;
const UNAWAITED = 1500;
const KEPT_STREAMS = 400;
const JOBS = 100;

const CALLERS = 10;

/** Runs `count` calls, a few at a time, as requests would arrive. */
async function inGroups(count: number, call: (i: number) => Promise<unknown>): Promise<void> {
  for (let first = 0; first < count; first += CALLERS) {
    await Promise.all(Array.from({ length: Math.min(CALLERS, count - first) }, (_, i) => call(first + i)));
    await nextTurn();
  }
}

export class Workload {
  /** Reads of the past: those with the right answer, and those whose state was gone or did not fit. */
  readonly reads = { answered: 0, refused: 0 };
  readonly #host: Host;
  readonly #docs: number;
  readonly #bulks: number;
  readonly #handler: (request: Request) => Promise<Response>;
  /** The offset at the end of each round. */
  readonly #ends: number[] = [];

  /** @param stateBytes nine tenths of it are documents */
  constructor(host: Host, stateBytes: number) {
    this.#host = host;
    this.#docs = Math.round((0.9 * stateBytes) / DOC_HEAP_BYTES);
    this.#bulks = Math.ceil((0.1 * stateBytes) / 200 / BULK_ROWS);
    const authenticate = () => ({ user: { id: 'ada' } });
    this.#handler = serve(host.store, { authenticate, access: { docs: { read: true, past: true } } });
  }

  async load(): Promise<void> {
    await this.#host.run('addUser', 1);
    await inGroups(this.#docs, (id) => this.#save(id, 0));
    for (let bulk = 0; bulk < this.#bulks; bulk++) await this.#setPrices(bulk, 0);
  }

  /** @param round from 1 */
  async round(round: number): Promise<void> {
    const host = this.#host;
    const unawaited = Array.from({ length: UNAWAITED }, (_, i) => host.run('count', { id: `c${i}`, value: round }));
    await Promise.all([
      ...unawaited,
      ...Array.from({ length: KEPT_STREAMS }, (_, i) => host.run('report', `report-${round}-${i}`)),
      inGroups(DRAFT_SAVES, (i) => this.#save(DRAFT, round, i)),
      this.#setPrices(round % this.#bulks, round),
      inGroups(SAVES, (i) => this.#save((round * SAVES + i) % this.#docs, round)),
      inGroups(JOBS, (i) => host.run('start', `job-${round}-${i}`).then(() => host.run('finish', `job-${round}-${i}`))),
      round > 3 && this.#readPast(round - 1 - (round % 3)),
    ]);
    await host.run('count', { id: 'round', value: round });
    this.#ends[round] = host.store.head;
  }

  /** Reads the history of the draft in all retained rounds, and a diff of the newest tenth of them. */
  async readDraft(): Promise<void> {
    const { store } = this.#host;
    const last = this.#ends.length - 1;
    const first = this.#ends.findIndex((end) => end >= store.retainedFrom);
    if (first < 0 || first === last) return;
    const to = this.#ends[last]!;
    await this.#count(async () => {
      const history = await store.history('docs', DRAFT, { from: this.#ends[first]! + 1, to });
      assert.equal(history.length, DRAFT_SAVES * (last - first));
    });
    await this.#count(async () => {
      const since = last - Math.max(1, Math.floor((last - first) / 10));
      const changes = await store.diff(this.#ends[since]!, to);
      const draft = changes.filter((change) => change.table === 'docs').find(({ key }) => key === DRAFT);
      assert.deepEqual([draft?.before?.revision, draft?.after?.revision], [since, last]);
    });
  }

  async #count(read: () => Promise<void>): Promise<void> {
    try {
      await read();
      this.reads.answered++;
    } catch (error) {
      const isRefusal = error instanceof MemoirError && ['OffsetCompacted', 'HistoryFull'].includes(error.code);
      if (!isRefusal) throw error;
      this.reads.refused++;
    }
  }

  #save(id: number, revision: number, edit = 0): Promise<unknown> {
    const body = Buffer.alloc(DOC_BYTES, `${id}.${revision}.${edit} `).toString();
    return this.#host.run('save', { id, revision, body });
  }

  #setPrices(bulk: number, price: number): Promise<unknown> {
    return this.#host.run('setPrices', { from: bulk * BULK_ROWS, count: BULK_ROWS, price });
  }

  /** Scans all documents as they were after a round. */
  async #readPast(round: number): Promise<void> {
    const query = { from: 'docs', where: { revision: { gte: round } }, select: ['id'] };
    const body = JSON.stringify({ query, at: this.#ends[round] });
    const headers = { 'content-type': 'application/json' };
    const response = await this.#handler(new Request('http://127.0.0.1/query', { method: 'POST', headers, body }));
    const answer = (await response.json()) as { readonly result?: unknown[]; readonly code?: string };
    if (answer.code === 'OffsetCompacted' || answer.code === 'HistoryFull') return void this.reads.refused++;
    assert.equal(answer.result?.length, SAVES + 1, JSON.stringify(answer).slice(0, 500));
    this.reads.answered++;
  }
}
