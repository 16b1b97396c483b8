/** A delivery that is due or parked. Its row has everything else. */
export interface QueuedDelivery {
  readonly key: string;
  /** The time of the event. */
  readonly at: number;
  readonly offset: number;
  readonly place: number;
  readonly lane: Lane;
  /** True if only a newer release has a handler for it. */
  readonly isLeft: boolean;
  isParked: boolean;
  isRemoved: boolean;
  /** The number of attempts that this process has made. */
  attempts: number;
  /** The next delivery in the same lane. */
  next: QueuedDelivery | undefined;
}

/**
 * The deliveries of one stream, oldest first. An event without a stream has a lane of its own. A lane is a linked list,
 * because removing the first element of an array would move all others.
 */
interface Lane {
  readonly stream: string | undefined;
  first: QueuedDelivery | undefined;
  last: QueuedDelivery | undefined;
  /** The delivery that was added last. The next one is likely to follow it. */
  added: QueuedDelivery | undefined;
  /** True between `take` and `release`. */
  isBusy: boolean;
  /** True if it is in the list of lanes that `take` chooses from. */
  isListed: boolean;
  /** True if its first delivery is running, or can run. */
  isOpen: boolean;
}

/** What the queue needs to know of a row. */
export interface QueueEntry {
  readonly key: string;
  readonly at: number;
  readonly offset: number;
  readonly place: number;
  readonly stream?: string | undefined;
  readonly parked?: unknown;
}

/**
 * The ordered deliveries of one effect. Deliveries of the same stream run serially. A parked delivery blocks its
 * stream, as in Axon's sequenced dead-letter queue, because later ones may depend on it. A delivery that only a newer
 * release can handle also blocks its stream.
 */
export class DeliveryQueue {
  readonly #deliveries = new Map<string, QueuedDelivery>();
  readonly #streams = new Map<string, Lane>();
  /** Lanes that may have a delivery to run, from `#next` on. */
  #listed: Lane[] = [];
  #next = 0;
  #parked = 0;
  #open = 0;
  /** The number of deliveries that only a newer release can handle. */
  #left = 0;

  /** The number of pending deliveries that are not parked, including those blocked behind a parked one. */
  get due(): number {
    return this.#deliveries.size - this.#parked;
  }

  get parked(): number {
    return this.#parked;
  }

  get left(): number {
    return this.#left;
  }

  /** The time of the oldest event that is due. */
  get oldest(): number | undefined {
    for (const { at, isParked } of this.#deliveries.values()) if (!isParked) return at;
    return undefined;
  }

  /** True if no delivery is running or can run. */
  get isIdle(): boolean {
    return this.#open === 0;
  }

  /** Adds a delivery, or takes note that it was parked or is due again. */
  put({ key, at, offset, place, stream, parked }: QueueEntry, isLeft = false): void {
    const isParked = parked !== undefined;
    let delivery = this.#deliveries.get(key);
    if (delivery === undefined) {
      const lane = this.#laneOf(stream);
      delivery = {
        key,
        at,
        offset,
        place,
        lane,
        isLeft,
        isParked: false,
        isRemoved: false,
        attempts: 0,
        next: undefined,
      };
      this.#deliveries.set(key, delivery);
      if (isLeft) this.#left++;
      link(lane, delivery);
    }
    if (delivery.isParked !== isParked) {
      this.#parked += isParked ? 1 : -1;
      delivery.attempts = 0;
    }
    delivery.isParked = isParked;
    this.#update(delivery.lane);
  }

  remove(key: string): void {
    const delivery = this.#deliveries.get(key);
    if (delivery === undefined) return;
    this.#deliveries.delete(key);
    delivery.isRemoved = true;
    if (delivery.isParked) this.#parked--;
    if (delivery.isLeft) this.#left--;
    this.#update(delivery.lane);
  }

  /** Returns a delivery to run. The others of its stream wait until `release`. */
  take(): QueuedDelivery | undefined {
    for (;;) {
      const lane = this.#listed[this.#next];
      if (lane === undefined) return undefined;
      this.#next++;
      // Drop the consumed lanes in bulk: calling `shift` for each would move the whole array.
      if (this.#next >= 1024 && this.#next * 2 >= this.#listed.length) {
        this.#listed = this.#listed.slice(this.#next);
        this.#next = 0;
      }
      lane.isListed = false;
      const { first } = lane;
      if (lane.isBusy || !canRun(first)) continue;
      lane.isBusy = true;
      return first;
    }
  }

  /** As `take`, for a given delivery. Undefined if that cannot run. */
  takeByKey(key: string): QueuedDelivery | undefined {
    const delivery = this.#deliveries.get(key);
    if (delivery === undefined || delivery.lane.isBusy || delivery.lane.first !== delivery) return undefined;
    return canRun(delivery) ? this.retake(delivery) : undefined;
  }

  /** Marks a delivery that is already running as taken, after the queue was rebuilt. */
  retake({ key, attempts }: QueuedDelivery): QueuedDelivery | undefined {
    const delivery = this.#deliveries.get(key);
    if (delivery === undefined) return undefined;
    delivery.attempts = attempts;
    delivery.lane.isBusy = true;
    return delivery;
  }

  release({ lane }: QueuedDelivery): void {
    lane.isBusy = false;
    this.#update(lane);
  }

  #laneOf(stream: string | undefined): Lane {
    const known = stream === undefined ? undefined : this.#streams.get(stream);
    if (known !== undefined) return known;
    const lane = {
      stream,
      first: undefined,
      last: undefined,
      added: undefined,
      isBusy: false,
      isListed: false,
      isOpen: false,
    };
    if (stream !== undefined) this.#streams.set(stream, lane);
    return lane;
  }

  #update(lane: Lane): void {
    while (lane.first?.isRemoved === true) lane.first = lane.first.next;
    const { first, stream } = lane;
    if (first === undefined) lane.last = undefined;
    const isOpen = lane.isBusy || canRun(first);
    if (isOpen !== lane.isOpen) this.#open += isOpen ? 1 : -1;
    lane.isOpen = isOpen;
    if (canRun(first) && !lane.isBusy && !lane.isListed) {
      lane.isListed = true;
      this.#listed.push(lane);
    }
    if (first === undefined && !lane.isBusy && stream !== undefined) this.#streams.delete(stream);
  }
}

export function isDue(delivery: QueuedDelivery | undefined): delivery is QueuedDelivery {
  return delivery !== undefined && !delivery.isRemoved && !delivery.isParked;
}

function canRun(delivery: QueuedDelivery | undefined): boolean {
  return delivery !== undefined && !delivery.isParked && !delivery.isLeft;
}

/** Inserts a delivery into its lane in event order: at the end, unless an older release missed its event. */
function link(lane: Lane, delivery: QueuedDelivery): void {
  const isEarlier = (other: QueuedDelivery | undefined): other is QueuedDelivery =>
    other !== undefined && (other.offset - delivery.offset || other.place - delivery.place) <= 0;
  let before: QueuedDelivery | undefined;
  if (isEarlier(lane.last)) before = lane.last;
  else if (isEarlier(lane.added) && !lane.added.isRemoved) before = lane.added;
  else if (isEarlier(lane.first)) before = lane.first;
  while (isEarlier(before?.next)) before = before.next;
  delivery.next = before === undefined ? lane.first : before.next;
  if (before === undefined) lane.first = delivery;
  else before.next = delivery;
  if (delivery.next === undefined) lane.last = delivery;
  lane.added = delivery;
}
