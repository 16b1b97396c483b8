import { rangeText } from '../output/log-facts.js';
import { printable, type Terminal } from '../output/terminal.js';
import { noBackup, type Bucket } from './bucket.js';
import { readBucket } from './download.js';

interface GenerationSummary {
  readonly generation: number;
  readonly floor: number;
  readonly head: number;
  readonly lastBatchAt: string | undefined;
  readonly environment: string | undefined;
  readonly divergedAt: number | undefined;
}

const CLAIM_TEXTS = { held: 'claimed by', clean: 'closed cleanly by', unclean: 'released after a failure by' };

/** Reads only the head and the catalog, so a monitor can call it often. */
export function printS3Info(terminal: Terminal, url: string, json: boolean): Promise<void> {
  return readBucket(terminal, url, async (bucket) => {
    const { chains, ...facts } = await summarize(bucket);
    const generations = chains.flat();
    const lines = [
      `${url}: up to date ${facts.ageSeconds} s ago, at ${facts.checkedAt}`,
      ...generations.map(generationText),
      ...(facts.claim === undefined ? [] : [`${CLAIM_TEXTS[facts.claim.end ?? 'held']} ${facts.claim.holder}`]),
    ];
    await print(terminal, json, { url, ...facts, ...generations.at(-1), generations }, lines);
  });
}

/** Restores the newest generation of each chain, which includes the batches of the others. */
export function verifyS3(terminal: Terminal, url: string, json: boolean): Promise<void> {
  return readBucket(terminal, url, async (bucket) => {
    const { s3, store } = bucket;
    const { chains, ...facts } = await summarize(bucket);
    for (const chain of chains.toReversed()) {
      // An erasure can replace the current generation meanwhile.
      const generation = chain === chains.at(-1) ? undefined : chain.at(-1)!.generation;
      const download = (dir: string) => s3.downloadBackup(s3.nodeHost(), store, dir, { generation });
      if ((await s3.withTemporaryFolder(download)) === undefined) throw noBackup(url);
      if (generation === undefined && chains.length > 1)
        terminal.warn('memoir: the current generation is intact. Verifying the earlier ones');
    }
    const generations = chains.flat();
    const current = generations.at(-1)!;
    const lines = [
      ...generations.map(generationText),
      `all intact: ${rangeText(current)}, up to date at ${facts.checkedAt}`,
    ];
    await print(terminal, json, { url, isWhole: true, ...facts, ...current, generations }, lines);
  });
}

async function summarize({ s3, store }: Bucket) {
  const { state, claim } = (await s3.readBackup(store)) ?? {};
  if (state === undefined) throw noBackup(store.url);
  const chains = s3.chainsOf(state).map(({ floor, generations }) =>
    generations.map(({ number, head, last, environment, divergedAt }): GenerationSummary => {
      const lastBatchAt = last && new Date(last.at).toJSON();
      return { generation: number, floor, head, lastBatchAt, environment, divergedAt };
    }),
  );
  const ageSeconds = Math.round((Date.now() - state.checkedAt) / 1000);
  return {
    checkedAt: new Date(state.checkedAt).toJSON(),
    ageSeconds,
    claim: claim && { holder: claim.holder, end: claim.end },
    chains,
  };
}

function generationText(summary: GenerationSummary): string {
  const { generation, lastBatchAt, environment, divergedAt } = summary;
  const last = lastBatchAt === undefined ? '' : `, last batch at ${lastBatchAt}`;
  const place = environment === undefined ? '' : `, in ${environment}`;
  const verdict = divergedAt === undefined ? '' : `, of a node that has diverged at entry ${divergedAt}`;
  return `generation ${generation}: ${rangeText(summary)}${last}${place}${verdict}`;
}

function print(terminal: Terminal, json: boolean, facts: object, lines: readonly string[]): Promise<void> {
  return terminal.write(`${json ? JSON.stringify(facts) : lines.map(printable).join('\n')}\n`);
}
