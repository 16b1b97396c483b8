import type { Rejection } from '../../../../src/entries/commands.js';
import type { Committed, RequestOptions } from '../../../../src/entries/fsm.js';
import type { MemoirError } from '../../../../src/entries/index.js';
import { NODE, type NodeInternals } from '../../../../src/fsm/node/node-internals.js';
import { SimulatedNodes, useVirtualTime } from '../../../../src/tools/testing/cluster/simulated-nodes.js';
import { TestRandom } from '../../../support/random/test-random.js';
import { Ledger } from './ledger.js';
import { Model, type Call } from './model.js';
import { add, AMOUNTS, type Amount, type AppNode, type View } from './releases.js';
import { isUnfit, Server } from './server.js';
import { Subscriber } from './subscriber.js';
import { SUBSCRIPTIONS, Targets } from './targets.js';

/** The virtual time in which a cluster must get anything done despite its faults, in ms. */
const PATIENCE_MS = 120_000;

/** What a call of a node may fail with while there are faults. */
const TRANSIENT: readonly string[] = ['Aborted', 'LogRefused', 'OutcomeUnknown', 'StoreClosed', 'WaitAborted'];

type Answer = Partial<Committed<unknown>>;

class Cluster extends SimulatedNodes<AppNode> {
  /** A node that stays reachable: it does not crash, and the network has no partitions. */
  spared: string | undefined;
  /** A call on the leader begins its transaction immediately, so it needs the virtual time between two runs, too. */
  readonly #time = useVirtualTime(this.scheduler, this.random);

  override close(): void {
    super.close();
    this.#time[Symbol.dispose]();
  }

  override crash(name: string): void {
    if (name !== this.spared) super.crash(name);
  }

  override partition(...sides: readonly (readonly string[])[]): void {
    if (this.spared === undefined) super.partition(...sides);
  }
}

/** A simulated cluster with its clients. The time passes only in `until`, and in the methods that call it. */
export class World implements Disposable {
  readonly random: TestRandom;
  readonly cluster: Cluster;
  readonly servers = new Map<string, Server>();
  readonly subscribers: readonly Subscriber[];
  /** Only a cluster in which all nodes have folders has subscriptions. */
  readonly targets: Targets | undefined;
  /** The ids of the timers whose effect has succeeded. */
  readonly rung = new Set<string>();
  /** The reasons or codes of injected errors, each alone or after the name of the node that may report it. */
  readonly injected = new Set<string>();
  /** The models of the lineages that have ended, and of the present one. */
  readonly models = new Map<string, Model>();
  model = new Model();
  /** The newest release that may have led. */
  release = 1;
  /** Whether clients make calls that the model knows. */
  hasClients = true;
  hasFaults = true;
  /** The first batch after the last deletion or restore. */
  floor = 1;
  readonly #ledgers: Ledger[] = [];
  #failure: { readonly error: unknown } | undefined;
  #ids = 0;

  constructor(seed: number) {
    const random = (this.random = new TestRandom(seed));
    this.cluster = new Cluster({
      seed,
      nodes: random.pick([3, 3, 3, 5]),
      snapshotEvery: random.pick([15, 40, 1000]),
      faults: { crashes: random.pick([10, 30]), partitions: random.pick([5, 20]), lost: random.pick([0, 3]) },
      open: (given, { name, stopped }) => this.servers.get(name)!.open(given, stopped),
    });
    const hasFolders = seed % 3 !== 0;
    this.targets = hasFolders ? new Targets() : undefined;
    let runs = 0;
    const program = {
      hasAvro: random.bool(0.5),
      rebuild: random.pick(['blocking', 'online'] as const),
      subscriptions: hasFolders ? SUBSCRIPTIONS : [],
      onRang: this.#onRang,
      countRun: () => ++runs,
    };
    for (const node of this.cluster.names) {
      const server = new Server(random, program, hasFolders || random.bool(0.6));
      server.targets = this.targets;
      server.onError = (error) => {
        if (this.hasGivenUp && (error.code === 'OffsetCompacted' || error.reason === 'SubscriptionStuck')) return;
        // A fault can complete a deploy, after which the nodes of the old release only store the data.
        if (server.release < this.release && isUnfit(error)) return;
        if (![error.reason ?? error.code, `${node} ${error.reason}`].some((one) => this.injected.has(one)))
          this.#fail(error, node);
      };
      this.servers.set(node, server);
    }
    const onLine: ConstructorParameters<typeof Subscriber>[0] = (line, lineage) =>
      (this.models.get(lineage) ?? this.model).streamed.push(line);
    this.subscribers = [1, 2].map(() => new Subscriber(onLine, (error) => this.#fail(error, 'a subscriber')));
  }

  /** The nodes that are open. */
  get nodes(): readonly AppNode[] {
    return this.cluster.names.flatMap((name) => this.cluster.node(name) ?? []);
  }

  get hasGivenUp(): boolean {
    return [...this.servers.values()].some(({ hasGivenUp }) => hasGivenUp);
  }

  /** Whether every node must have all batches from `floor` on. */
  get keepsHistory(): boolean {
    return this.targets !== undefined && !this.hasGivenUp;
  }

  /** Starts a subscriber that saves its own position. It cannot follow a restore or a deletion of history. */
  addLedger(): Ledger {
    const ledger = new Ledger((error) => void (this.keepsHistory && this.#fail(error, 'a ledger')));
    this.#ledgers.push(ledger);
    return ledger;
  }

  /** Whether all nodes are open, and meet a condition. */
  all(condition: (node: AppNode) => boolean): boolean {
    return this.nodes.length === this.servers.size && this.nodes.every(condition);
  }

  async until(what: string, condition: () => boolean): Promise<void> {
    const end = this.cluster.now + PATIENCE_MS;
    while (!condition()) {
      if (this.cluster.now > end) throw this.#stuck(what);
      if (this.nodes.length > 0) this.#act(this.random.pick(this.nodes));
      await this.cluster.run(this.random.below(160));
      if (this.#failure !== undefined) throw this.#failure.error;
    }
  }

  pass(ms: number): Promise<void> {
    const end = this.cluster.now + ms;
    return this.until('a later time', () => this.cluster.now >= end);
  }

  async finish<A>(what: string, work: Promise<A>): Promise<A> {
    let isSettled = false;
    void Promise.allSettled([work]).then(() => (isSettled = true));
    await this.until(what, () => isSettled);
    return work;
  }

  /** Repeats a call on one node or another until it succeeds, as an operator would. */
  async insist<A>(what: string, call: (node: AppNode) => Promise<A>): Promise<A> {
    for (const end = this.cluster.now + PATIENCE_MS; ; await this.pass(100)) {
      await this.until('an open node', () => this.nodes.length > 0);
      try {
        return await this.finish(what, call(this.random.pick(this.nodes)));
      } catch (error) {
        const isTransient = this.#failure === undefined && TRANSIENT.includes((error as MemoirError).code);
        if (!isTransient) throw error;
        if (this.cluster.now > end) throw this.#stuck(what, error);
      }
    }
  }

  #stuck(what: string, cause?: unknown): Error {
    const statuses = JSON.stringify(this.nodes.map((node) => ({ ...node.status(), members: undefined })));
    return new Error(`the cluster makes no progress towards: ${what}. ${statuses}`, { cause });
  }

  #act(node: AppNode): void {
    const { random } = this;
    for (const subscriber of [...this.subscribers, ...this.#ledgers]) subscriber.connect(node);
    if (this.hasFaults && random.bool(0.03)) node.consensus.transferLeadership().catch(() => undefined);
    const id = `c${++this.#ids}`;
    const options = { timeoutMs: random.pick([300, 3000]) };
    const run = (name: string, input: object) => node.run(name, { id, ...input }, options);
    if (this.hasFaults && random.bool(0.1)) run('lease', { ms: random.below(1500) }).catch(this.#outcomeOf);
    if (!this.hasClients) return;
    const kind = random.pick(['add', 'add', 'add', 'read', 'read', 'ring'] as const);
    const amount = random.pick<Amount>(node.status().release >= 3 ? ['few', 'some', 'many'] : ['few', 'some']);
    const key = random.pick(['a', 'b']);
    const by = kind === 'add' ? AMOUNTS[amount] : 0;
    const name = node.consensus.id;
    const call: Call = {
      id,
      kind,
      node: `${name} ${this.servers.get(name)!.starts}`,
      key,
      by,
      called: this.cluster.now,
    };
    const checkRefusal = (error: MemoirError): never => {
      if (error.reason === 'ReleaseInactive' && amount !== 'many') this.#fail(error, 'a command of all releases');
      throw error;
    };
    if (kind === 'add') this.#record(call, this.#add(node, { id, key, amount }, options).catch(checkRefusal));
    else if (kind === 'ring') this.#record(call, run('ring', { ms: random.below(1500) }));
    else this.#query(call, node, options);
  }

  /** Adds by a transaction, by a command, or by a command with an id, which is repeated on another node. */
  async #add(
    node: AppNode,
    input: Parameters<typeof add>[2],
    options: RequestOptions,
  ): Promise<Answer & Partial<Pick<Call, 'node'>>> {
    const way = this.random.pick(['transact', 'run', 'run', 'repeat', 'repeat']);
    if (way === 'run') return await node.run('add', input, options);
    if (way === 'transact') {
      const { release } = node.status();
      const { result: value, offset } = await node.store.transact((tx) => add(tx, release, input));
      return { value, offset, index: node.indexOf(offset) };
    }
    const run = (one: AppNode) => one.run('add', input, { ...options, id: input.id });
    return await run(node).catch(async (unknown: MemoirError) => {
      const other = this.nodes.find((one) => one !== node && (input.amount !== 'many' || one.status().release >= 3));
      if (unknown.code !== 'OutcomeUnknown' || other === undefined) throw unknown;
      const answer = await run(other).catch((error: MemoirError) => {
        throw TRANSIENT.includes(error.code) || error.reason === 'ResultDeleted' ? unknown : error;
      });
      // The first node may not have applied the batch, so its watches need not see it.
      return { ...(answer.repeated ? { value: answer.value } : answer), node: 'another' };
    });
  }

  /** A watch continues from the newest command that any node has answered. */
  #query(call: Call, node: AppNode, options: RequestOptions): void {
    const count = (db: Pick<View, 'counters'>): number => db.counters.get(call.key)?.n ?? 0;
    const dataOf = (error: Rejection) => {
      if (error.code !== 'Peeked') throw error;
      return error.data as Answer;
    };
    const read = this.random.pick<() => Promise<Answer>>([
      () => node.read((db) => ({ value: count(db) }), options),
      () => node.watch(count, options),
      // These outcomes append nothing.
      () => node.run('peek', { key: call.key }, options).catch(dataOf),
      async () => ({ value: (await node.store.transact((tx) => count(tx as never))).result }),
    ]);
    this.#record(call, read());
    const since = this.model.calls.findLast(({ kind, outcome }) => kind === 'add' && outcome === 'answered')?.index;
    if (since === undefined) return;
    const isDelayed = !(node as AppNode & { readonly [NODE]: NodeInternals })[NODE].condition().isReadable;
    this.#record(
      { ...call, id: `${call.id}w`, kind: 'watch', since, isDelayed },
      node.watch(count, { ...options, since }),
    );
  }

  #record(call: Call, answer: Promise<Answer>): void {
    this.model.add(call);
    answer.then(
      (result) => Object.assign(call, result, { outcome: 'answered', returned: this.cluster.now }),
      (error: MemoirError) => (call.outcome = this.#outcomeOf(error)),
    );
  }

  readonly #outcomeOf = (error: MemoirError): 'refused' | 'unknown' => {
    if (!TRANSIENT.includes(error.code)) this.#fail(error, 'a client');
    return error.code === 'OutcomeUnknown' ? 'unknown' : 'refused';
  };

  readonly #onRang = (id: string, earlyMs: number): void => {
    if (earlyMs > 0) this.#fail(new Error(`the timer of ${id} has fired ${earlyMs} ms early`), 'an effect');
    this.rung.add(id);
  };

  #fail(cause: unknown, who: string): void {
    const message = `${who}, at ${Math.round(this.cluster.now)} ms: ${(cause as Error).message}`;
    this.#failure ??= { error: new Error(message, { cause }) };
  }

  [Symbol.dispose](): void {
    this.cluster.close();
  }
}
