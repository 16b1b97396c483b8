import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** Small files that take long. In a new checkout, Vitest has no times, and starts the smallest files last. */
const LONGEST = [
  'etcd-block-store.test.ts',
  'jetstream-block-store.test.ts',
  'noisy-neighbour.test.ts',
  'shop-checkout.test.ts',
  'slow-link.test.ts',
  'small-heap.test.ts',
  'store-memory.slow.test.ts',
  'type-budget.slow.test.ts',
];

const isLong = ({ moduleId }: TestSpecification): boolean => LONGEST.some((name) => moduleId.endsWith(`/${name}`));

/** Starts the longest files first, so that none of them runs alone at the end. */
export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    return [...sorted.filter(isLong), ...sorted.filter((file) => !isLong(file))];
  }
}
