import { isBefore, type LogEntry, type Position } from './disk.js';
import type { Message, MessageOf } from './raft-messages.js';
import type { NodeParts, Runner } from './node-parts.js';

const HEARTBEAT_MS = 40;
const ELECTION_MS = [150, 300] as const;
const ENTRIES_MAX = 8;

interface Follower {
  /** The index of the next entry to send. */
  next: number;
  /** The newest index known to be replicated to the follower. */
  match: number;
  /** The newest round of heartbeats that the follower has answered. */
  round: number;
}

/** A read that waits until a majority confirms that the node was still the leader. */
interface PendingRead {
  readonly round: number;
  readonly query: () => void;
}

/** A running node, with the parts of Raft that simulations need. Its persistent state is on its disk. */
export class RaftNode<R extends Runner = Runner> {
  readonly runner: R;
  readonly #parts: NodeParts;
  #role: 'follower' | 'candidate' | 'leader' = 'follower';
  #leader: string | undefined;
  #commit: number;
  readonly #votes = new Set<string>();
  readonly #followers = new Map<string, Follower>();
  readonly #reads = new Set<PendingRead>();
  #round = 0;
  /** As the leader, the newest index that its own disk has synced. */
  #synced = 0;
  /** Incremented when the election timeout is reset, which cancels earlier timers. */
  #timeouts = 0;
  #isDown = false;

  constructor(parts: NodeParts, createRunner: (node: RaftNode<R>) => R) {
    this.#parts = parts;
    this.runner = createRunner(this);
    this.#commit = this.#snapshotIndex;
  }

  /** Starts as a follower, from the state on its disk. */
  async start(): Promise<void> {
    await this.runner.start();
    this.#resetElectionTimeout();
  }

  stop(): void {
    this.#isDown = true;
    this.runner.stop();
  }

  get term(): number {
    return this.#parts.disk.state.term;
  }

  get isLeader(): boolean {
    return this.#role === 'leader' && !this.#isDown;
  }

  /** Calls `query` once the state includes everything answered before. Returns false if the node cannot serve reads. */
  read(query: () => void): boolean {
    // A new leader does not know the commit index until an entry of its own term is committed.
    if (!this.isLeader || this.#termAt(this.#commit) !== this.term) return false;
    this.#reads.add({ round: ++this.#round, query });
    this.#sendAll();
    this.#answerReads();
    return true;
  }

  /** Asks a follower with the most entries to start an election. Must be called on the leader. */
  transferLeadership(): void {
    const best = Math.max(...Array.from(this.#followers.values(), ({ match }) => match));
    const peers = this.#parts.peers.filter((peer) => this.#followers.get(peer)!.match === best);
    if (peers.length > 0) this.#send(this.#parts.random.pick(peers), { type: 'takeOver' });
  }

  async receive(message: Message): Promise<void> {
    if (message.term > this.term) this.#follow(message.term);
    if (message.type === 'askVote') this.#onAskVote(message);
    else if (message.type === 'vote') this.#onVote(message);
    else if (message.type === 'append') this.#onAppend(message);
    else if (message.type === 'install') await this.#onInstall(message);
    else if (message.type === 'appended') this.#onAppended(message);
    else if (message.term === this.term) this.#startElection();
  }

  #onAskVote({ from, term, lastIndex, lastTerm }: MessageOf<'askVote'>): void {
    const { disk, broken } = this.#parts;
    const isRecent = !isBefore({ index: lastIndex, term: lastTerm }, this.#lost ?? this.#last);
    const { vote } = disk.state;
    const isGranted = term === this.term && isRecent && (vote === undefined || vote === from);
    if (isGranted) {
      if (broken !== 'forgets its vote') disk.write({ vote: from });
      this.#resetElectionTimeout();
    }
    this.#whenSynced(() => this.#answer(from, term, { type: 'vote', isGranted }));
  }

  #onVote({ from, term, isGranted }: MessageOf<'vote'>): void {
    if (this.#role !== 'candidate' || term !== this.term || !isGranted) return;
    this.#votes.add(from);
    if (this.#isMajority(this.#votes.size)) this.#becomeLeader();
  }

  #onAppend({ from, term, prevIndex, prevTerm, entries, commit, round }: MessageOf<'append'>): void {
    if (term < this.term) return this.#send(from, { type: 'appended', isMatch: false, index: 0, round });
    this.#onLeaderMessage(from);
    const known = Math.max(prevIndex, this.#snapshotIndex);
    if (prevIndex > this.#lastIndex || (prevIndex >= this.#snapshotIndex && this.#termAt(prevIndex) !== prevTerm)) {
      const index = Math.min(prevIndex - 1, this.#lastIndex);
      return this.#send(from, { type: 'appended', isMatch: false, index, round, hasLost: this.#lost !== undefined });
    }
    for (const entry of entries) {
      if (entry.index <= known || this.#termAt(entry.index) === entry.term) continue;
      this.#truncate(entry.index);
      this.#parts.disk.write({ log: [...this.#parts.disk.state.log, entry] });
    }
    const index = Math.max(prevIndex + entries.length, this.#snapshotIndex);
    this.#whenSynced(() => {
      this.#answer(from, term, { type: 'appended', isMatch: true, index, round });
      if (this.term === term) this.#commitTo(Math.min(commit, index));
    });
  }

  async #onInstall({ from, term, snapshot, round }: MessageOf<'install'>): Promise<void> {
    if (term < this.term) return this.#send(from, { type: 'appended', isMatch: false, index: 0, round });
    this.#onLeaderMessage(from);
    if (snapshot.index > this.#commit) {
      const isKnown = this.#termAt(snapshot.index) === snapshot.term;
      const log = isKnown ? this.#parts.disk.state.log.filter(({ index }) => index > snapshot.index) : [];
      this.#parts.disk.write({ snapshot, log });
      this.#commit = snapshot.index;
      await this.runner.install(snapshot);
    }
    const { index } = snapshot;
    this.#whenSynced(() => this.#answer(from, term, { type: 'appended', isMatch: true, index, round }));
  }

  #onAppended({ from, term, isMatch, index, round, hasLost }: MessageOf<'appended'>): void {
    if (!this.isLeader || term !== this.term) return;
    const follower = this.#followers.get(from)!;
    follower.round = Math.max(follower.round, round);
    if (hasLost === true) follower.match = 0;
    if (isMatch) {
      follower.match = Math.max(follower.match, index);
      follower.next = Math.max(follower.next, follower.match + 1);
      this.#commitByMajority();
    } else {
      follower.next = Math.max(follower.match + 1, Math.min(follower.next - 1, index + 1));
    }
    this.#answerReads();
    if (follower.next <= this.#lastIndex) this.#sendTo(from);
  }

  /** Called on each message from the leader of this term. */
  #onLeaderMessage(from: string): void {
    if (this.#role !== 'follower') this.#follow(this.term);
    this.#resetElectionTimeout();
    this.#setLeader(from);
  }

  #setLeader(leader: string | undefined): void {
    if (leader === this.#leader) return;
    this.#leader = leader;
    this.runner.onLeader?.(leader);
  }

  #follow(term: number): void {
    if (term > this.term) this.#parts.disk.write({ term, vote: undefined });
    if (this.#role === 'leader') this.#resetElectionTimeout();
    this.#role = 'follower';
    this.#reads.clear();
    this.#setLeader(undefined);
  }

  /** Resets the election timeout, after which the node becomes a candidate. */
  #resetElectionTimeout(): void {
    const { scheduler, random } = this.#parts;
    const timeout = ++this.#timeouts;
    scheduler.schedule(random.between(...ELECTION_MS), () => {
      if (!this.#isDown && timeout === this.#timeouts && this.#role !== 'leader') this.#startElection();
    });
  }

  #startElection(): void {
    const { disk, name, peers, broken } = this.#parts;
    if (this.#lost !== undefined) return;
    this.#role = 'candidate';
    this.#setLeader(undefined);
    this.#votes.clear();
    disk.write({ term: this.term + 1, vote: broken === 'forgets its vote' ? undefined : name });
    this.#resetElectionTimeout();
    const { term } = this;
    const lastIndex = this.#lastIndex;
    const lastTerm = this.#termAt(this.#lastIndex);
    this.#whenSynced(() => {
      if (this.#role !== 'candidate' || this.term !== term) return;
      this.#votes.add(name);
      if (this.#isMajority(this.#votes.size)) this.#becomeLeader();
      for (const peer of peers) this.#send(peer, { type: 'askVote', lastIndex, lastTerm });
    });
  }

  #becomeLeader(): void {
    const { name, peers, elected } = this.#parts;
    this.#role = 'leader';
    this.#synced = 0;
    this.#followers.clear();
    for (const peer of peers) this.#followers.set(peer, { next: this.#lastIndex + 1, match: 0, round: 0 });
    elected(this.term);
    this.propose({ proposal: 0, data: undefined });
    this.#sendHeartbeats(this.term);
    this.#setLeader(name);
  }

  #sendHeartbeats(term: number): void {
    if (!this.isLeader || this.term !== term) return;
    this.#sendAll();
    this.#parts.scheduler.schedule(HEARTBEAT_MS, () => this.#sendHeartbeats(term));
  }

  /** Appends an entry, and returns its index. Must be called on the leader. */
  propose(content: Omit<LogEntry, keyof Position>): number {
    const { disk } = this.#parts;
    const { term } = this;
    const index = this.#lastIndex + 1;
    disk.write({ log: [...disk.state.log, { index, term, ...content }] });
    this.#whenSynced(() => {
      if (this.term !== term || !this.isLeader) return;
      this.#synced = Math.max(this.#synced, index);
      this.#commitByMajority();
    });
    this.#sendAll();
    return index;
  }

  #sendAll(): void {
    for (const peer of this.#parts.peers) this.#sendTo(peer);
  }

  #sendTo(peer: string): void {
    const { next } = this.#followers.get(peer)!;
    const { snapshot, log } = this.#parts.disk.state;
    const commit = this.#commit;
    const round = this.#round;
    const prevIndex = next - 1;
    const first = log[0]?.index ?? this.#lastIndex + 1;
    const isKept = (prevIndex === 0 && first === 1) || prevIndex === snapshot?.index || prevIndex >= first;
    if (!isKept && snapshot !== undefined) return this.#send(peer, { type: 'install', snapshot, round });
    const entries = log.filter(({ index }) => index >= next).slice(0, ENTRIES_MAX);
    this.#send(peer, { type: 'append', prevIndex, prevTerm: this.#termAt(prevIndex), entries, commit, round });
  }

  #commitByMajority(): void {
    const own = this.#parts.broken === 'answers before it has synced' ? this.#lastIndex : this.#synced;
    for (let index = this.#lastIndex; index > this.#commit; index--) {
      // Raft commits by majority only entries of the current term; earlier entries are committed with them.
      if (this.#termAt(index) !== this.term) return;
      const count = [...this.#followers.values()].filter(({ match }) => match >= index).length;
      const isAgreed = this.#isMajority(own >= index ? count + 1 : count) || this.#parts.broken === 'commits alone';
      if (isAgreed) return this.#commitTo(index);
    }
  }

  #commitTo(commit: number): void {
    if (commit <= this.#commit) return;
    const entries = this.#parts.disk.state.log.filter(({ index }) => index > this.#commit && index <= commit);
    this.#commit = commit;
    for (const entry of entries) this.#parts.committed(entry);
    this.runner.apply(entries);
  }

  #answerReads(): void {
    for (const read of this.#reads) {
      const count = [...this.#followers.values()].filter(({ round }) => round >= read.round).length;
      if (!this.#isMajority(count + 1)) continue;
      this.#reads.delete(read);
      read.query();
    }
  }

  #truncate(from: number): void {
    const { disk } = this.#parts;
    if (from > this.#lastIndex) return;
    disk.write({ log: disk.state.log.filter(({ index }) => index < from) });
  }

  /** Answers a message of a term, unless the node is in a later term, in which its log may differ. */
  #answer(to: string, term: number, message: Content): void {
    if (this.term === term) this.#send(to, message);
  }

  #send(to: string, message: Content): void {
    this.#parts.send(to, { ...message, from: this.#parts.name, term: this.term });
  }

  #whenSynced(callback: () => void): void {
    const { disk, broken } = this.#parts;
    if (broken === 'answers before it has synced') callback();
    else disk.sync(() => (this.#isDown ? undefined : callback()));
  }

  #isMajority(count: number): boolean {
    return count * 2 > this.#parts.peers.length + 1;
  }

  get #snapshotIndex(): number {
    return this.#parts.disk.state.snapshot?.index ?? 0;
  }

  get #lastIndex(): number {
    return this.#parts.disk.state.log.at(-1)?.index ?? this.#snapshotIndex;
  }

  get #last(): Position {
    return { index: this.#lastIndex, term: this.#termAt(this.#lastIndex) };
  }

  /** The last entry lost with a replaced disk. Undefined once the log has caught up with it. */
  get #lost(): Position | undefined {
    const { lost } = this.#parts.disk.state;
    return lost !== undefined && isBefore(this.#last, lost) ? lost : undefined;
  }

  /** The term of an entry; −1 if it is unknown. */
  #termAt(index: number): number {
    const { log, snapshot } = this.#parts.disk.state;
    if (index === 0) return 0;
    if (index === snapshot?.index) return snapshot.term;
    return log[index - (log[0]?.index ?? 0)]?.term ?? -1;
  }
}

/** A message without the fields that `#send` adds. */
type Content = Message extends infer M ? (M extends Message ? Omit<M, 'from' | 'term'> : never) : never;
