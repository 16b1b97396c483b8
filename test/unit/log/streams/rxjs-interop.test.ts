import { createRequire } from 'node:module';
import { join } from 'node:path';

import * as t from 'io-ts';
import * as rxjs from 'rxjs';
import { describe, expect, it } from 'vitest';

import { createStore, table } from '../../../../src/entries/index.js';

const tables = { items: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };

function open() {
  const errors: unknown[] = [];
  const store = createStore({ tables, onError: (error) => errors.push(error) });
  const put = () => store.transact((tx) => tx.items.put({ id: `i${store.head}` })).offset;
  return { store, errors, put };
}

/** A second copy of RxJS, as npm installs it if two packages need different versions. */
const require = createRequire(import.meta.url);
const other = require(join(require.resolve('rxjs'), '../../bundles/rxjs.umd.js')) as typeof rxjs;

describe.each([
  ['the same copy of RxJS', rxjs],
  ['another copy of RxJS', other],
])('the operators of %s', (_which, { map, mergeMap, take, ...rx }) => {
  const offsets = map(({ offset }: { readonly offset: number }) => offset);
  /* oxlint-disable typescript/no-deprecated -- users still call them */
  it.each<[string, (source: rxjs.Observable<number>) => rxjs.Observable<number>]>([
    ['share', (source) => source.pipe(rx.share())],
    ['shareReplay', (source) => source.pipe(rx.shareReplay({ bufferSize: 1, refCount: true }))],
    ['connect', (source) => source.pipe(rx.connect((shared) => rx.merge(shared, rx.EMPTY)))],
    ['publish and refCount', (source) => source.pipe(rx.publish(), rx.refCount())],
    ['publish with a selector', (source) => source.pipe(rx.publish((shared) => shared.pipe(map((n) => n))))],
    ['publishReplay', (source) => source.pipe(rx.publishReplay(1), rx.refCount())],
    [
      'multicast',
      (source) =>
        source.pipe(
          rx.multicast(() => new rx.Subject<number>()),
          rx.refCount(),
        ),
    ],
    [
      'multicast and a later operator',
      (source) => {
        const shared = rx.multicast(() => new rx.Subject<number>())(source);
        const derived = shared.pipe(map((n) => n));
        return new rx.Observable((subscriber) => {
          subscriber.add(derived.subscribe(subscriber));
          subscriber.add(shared.connect());
        });
      },
    ],
    ['mergeMap', (source) => rx.of(1).pipe(mergeMap(() => source))],
    ['switchMap', (source) => source.pipe(rx.switchMap((n) => rx.of(n)))],
    ['from', (source) => rx.from(source)],
  ])('%s works on a stream, and unsubscribes from the store', (_what, derive) => {
    const { store, put } = open();
    const seen: number[] = [];
    const listed = () => (store.stats().subscribers as readonly unknown[]).length;
    const subscription = derive(store.changes().pipe(offsets)).subscribe((offset) => seen.push(offset));
    put();
    expect([seen, listed()]).toEqual([[1], 1]);
    subscription.unsubscribe();
    put();
    expect([seen, listed()]).toEqual([[1], 0]);
  });

  it('take ends the subscription', async () => {
    const { store, put } = open();
    const first = rx.firstValueFrom(store.changes().pipe(offsets));
    const second: number[] = [];
    store
      .changes()
      .pipe(take(1), offsets)
      .subscribe((offset) => second.push(offset));
    put();
    put();
    expect([await first, second, store.stats().subscribers]).toEqual([1, [1], []]);
  });
});

describe('a finalizer that throws', () => {
  const fault = new Error('finalizer');
  const fail = (): never => {
    throw fault;
  };
  it.each<[string, (store: ReturnType<typeof open>['store']) => unknown]>([
    ['of a stream', (store) => store.changes().pipe(rxjs.finalize(fail)).subscribe()],
    ['before another operator', (store) => store.changes().pipe(rxjs.finalize(fail), rxjs.map(String)).subscribe()],
    [
      'of a live query',
      (store) =>
        store
          .live((db) => db.items.size)
          .pipe(rxjs.finalize(fail))
          .subscribe(),
    ],
    ['added to the subscription', (store) => store.changes().subscribe().add(fail)],
    ['of a stream merged into another', (store) => rxjs.merge(store.changes().pipe(rxjs.finalize(fail))).subscribe()],
    ['of a subscriber of another copy', (store) => store.changes().pipe(other.finalize(fail)).subscribe()],
  ])('%s is reported, and the store closes', (_what, subscribe) => {
    const { store, errors, put } = open();
    subscribe(store);
    let isComplete = false;
    store.changes().subscribe({ complete: () => (isComplete = true) });
    put();
    store.close();
    expect([errors, isComplete]).toMatchObject([[{ errors: [fault] }], true]);
  });

  it('after take is reported, and does not affect the writer', () => {
    const { store, errors, put } = open();
    store.changes().pipe(rxjs.take(1), rxjs.finalize(fail)).subscribe();
    expect([put(), put(), errors]).toMatchObject([1, 2, [{ errors: [fault] }]]);
  });
});
