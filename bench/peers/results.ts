import { median, ratioOf, type Ratio } from './statistics.js';
import type { Measured } from './workload.js';

/** The measurements of one process. */
export interface Sample extends Measured {
  readonly peer: string;
  readonly rows: number;
  /** From 1. */
  readonly round: number;
}

/** A workload whose checksum differs between two peers. */
export interface Mismatch {
  readonly peer: string;
  readonly workload: string;
  readonly rows: number;
  readonly round: number;
  readonly got: number;
  readonly expected: number;
  readonly of: string;
}

/** Selects a measurement: a time per operation, or a number of bytes. */
export type Figure = (sample: Sample) => number | undefined;

/** The samples of all peers for one number of rows. */
export class Results {
  readonly rows: number;
  readonly peers: readonly string[];
  readonly #samples: readonly Sample[];

  constructor(rows: number, samples: readonly Sample[]) {
    this.rows = rows;
    this.#samples = samples.filter((sample) => sample.rows === rows);
    this.peers = [...new Set(this.#samples.map(({ peer }) => peer))];
  }

  /** The median of all rounds; undefined if the peer was not measured. */
  median(peer: string, figure: Figure): number | undefined {
    const values = this.#values(peer, figure);
    return values.length === 0 ? undefined : median(values);
  }

  /** The speedup of a peer over another one. */
  ratio(peer: string, than: string, figure: Figure): Ratio | undefined {
    const [ours, theirs] = [this.#values(peer, figure), this.#values(than, figure)];
    return ours.length === 0 || ours.length !== theirs.length ? undefined : ratioOf(ours, theirs);
  }

  /** The checksums that differ from those of go-memdb, or of the first peer if go-memdb did not run. */
  mismatches(): readonly Mismatch[] {
    const first = this.#samples.toSorted((a, b) => Number(b.peer === 'go-memdb') - Number(a.peer === 'go-memdb'));
    const expected = new Map<string, { readonly value: number; readonly of: string }>();
    for (const { peer, checks } of first) {
      for (const [name, value] of Object.entries(checks)) {
        if (!expected.has(name)) expected.set(name, { value, of: peer });
      }
    }
    return this.#samples.flatMap(({ peer, round, checks }) =>
      Object.entries(checks).flatMap(([workload, got]) => {
        const { value, of } = expected.get(workload)!;
        return got === value ? [] : [{ peer, workload, rows: this.rows, round, got, expected: value, of }];
      }),
    );
  }

  /** The values, sorted by round. */
  #values(peer: string, figure: Figure): readonly number[] {
    const samples = this.#samples.filter((sample) => sample.peer === peer).toSorted((a, b) => a.round - b.round);
    return samples.flatMap((sample) => figure(sample) ?? []);
  }
}
