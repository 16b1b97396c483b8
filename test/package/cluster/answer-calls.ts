// How the program of a node talks to its `RemoteNode`.
import type { MemoirError } from 'memoir';

interface Request {
  readonly call: number;
  readonly name: string;
  readonly args: readonly never[];
}

function plain(error: unknown): object {
  const { code, reason, message } = error as MemoirError;
  return { code, reason, message };
}

/** The `onError` of a node. */
export const reporter = (id: string) => (error: unknown) => void process.send!({ report: { id, ...plain(error) } });

/** Tells the parent that the node is open, and lets it call these functions. */
export function answerCalls(calls: Readonly<Record<string, (...args: never[]) => unknown>>): void {
  async function answer({ call, name, args }: Request): Promise<void> {
    try {
      process.send!({ call, value: await calls[name]!(...args) });
    } catch (error) {
      process.send!({ call, error: plain(error) });
    }
  }
  process.on('message', (request: Request) => void answer(request));
  process.on('disconnect', () => process.exit(1));
  process.send!({ call: 0 });
}
